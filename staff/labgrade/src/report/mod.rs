pub(crate) mod folder;
pub(crate) mod formats;
pub(crate) mod view;
