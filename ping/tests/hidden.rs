//! Empty. The grader replaces this file by a course's hidden tests.
//!
//! Students get this file, so write no test here. The hidden tests belong in the directory that the policy names.
