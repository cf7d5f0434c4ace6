//! Earlier names and types, which a course's hidden tests may still use.

use crate::Net;

impl Net {
    /// The earlier name of [`Net::Unreliable`] in the suite of lab 4B.
    #[allow(non_upper_case_globals)]
    pub const Lossy: Net = Net::Unreliable;
}

/// Defines methods that call those of the field `0`.
///
/// Hidden tests may add methods to a suite's types, which Rust allows only in the crate that defines the type. So a
/// suite wraps the kit's type. `DerefMut` would not do: `clerk.put(&name(clerk.number()), "")` would not compile.
#[macro_export]
macro_rules! forward {
    ($(fn $name:ident($this:ty $(, $argument:ident: $type:ty)*) $(-> $result:ty)?;)*) => {$(
        #[allow(dead_code)]
        #[track_caller]
        pub(crate) fn $name(self: $this $(, $argument: $type)*) $(-> $result)? {
            self.0.$name($($argument),*)
        }
    )*};
}

/// Defines a suite's own `TestClerk`, which [forwards](forward) to a [`kv::TestClerk`](crate::kv::TestClerk) of
/// this store.
#[macro_export]
macro_rules! kv_test_clerk {
    ($store:ty) => {
        /// A clerk of the store. When it is dropped, its connections close.
        pub(crate) struct TestClerk($crate::kv::TestClerk<$store>);

        impl AsMut<$crate::kv::TestClerk<$store>> for TestClerk {
            fn as_mut(&mut self) -> &mut $crate::kv::TestClerk<$store> {
                &mut self.0
            }
        }

        impl TestClerk {
            pub(crate) fn new(store: $store) -> TestClerk {
                TestClerk($crate::kv::TestClerk::new(store))
            }

            $crate::forward! {
                fn number(&Self) -> usize;
                fn end(&Self) -> $crate::End;
                fn get(&mut Self, key: &str) -> String;
                fn put(&mut Self, key: &str, value: &str);
                fn append(&mut Self, key: &str, value: &str);
                fn check(&mut Self, key: &str, expected: &str);
                fn check_by(&mut Self, rule: &str, key: &str, expected: &str);
                fn check_appends(&mut Self, key: &str, client: usize, count: usize);
            }
        }
    };
}
