mod causes;
mod evidence;
pub(crate) mod policy_check;
pub(crate) mod results;
mod rounds;
pub(crate) mod session;
pub(crate) mod trial;
