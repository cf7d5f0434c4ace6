pub(crate) mod grade_json;
pub(crate) mod stored;
pub(crate) mod sum;
