//! [`Deferred`]: a student's clerk, which is made by its first operation.

/// A student's clerk before or after its `Clerk::new`.
///
/// That function may wait for a server, and tests make clerks that reach none. So it runs as part of the clerk's first
/// operation: on the thread of that operation, and under its limit.
pub struct Deferred<T> {
    make: Option<Box<dyn FnOnce() -> T + Send>>,
    made: Option<T>,
}

impl<T> Deferred<T> {
    /// Keeps `make` for the first operation.
    pub fn new(make: impl FnOnce() -> T + Send + 'static) -> Deferred<T> {
        Deferred { make: Some(Box::new(make)), made: None }
    }

    /// The clerk. The first call makes it, and may block. Call it only within a supervised operation.
    pub fn made(&mut self) -> &mut T {
        self.made
            .get_or_insert_with(|| self.make.take().expect("a panic in `Clerk::new` has ended the run")())
    }
}
