pub(crate) mod code_similarity;
pub(crate) mod course;
pub(crate) mod policy;
pub(crate) mod statics;
pub(crate) mod submission;
pub(crate) mod unpack;
