//! The policy of a course. Students' commands read it too, so [`lab_core::grading::policy`] defines it.

pub(crate) use lab_core::grading::policy::{
    DeadlinePolicy, DeductedBy, Policy, Published, SLOWEST, Visibility,
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_policy_is_valid_and_has_the_default_seeds_and_limits() {
        let page = std::fs::read_to_string("../../docs/staff/policy.md").unwrap();
        let text = page.rsplit_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
        let place = tempfile::tempdir().unwrap();
        std::fs::create_dir(place.path().join("hidden")).unwrap();
        std::fs::write(place.path().join("policy.toml"), text).unwrap();
        let policy = Policy::read(&place.path().join("policy.toml")).unwrap();
        assert_eq!((policy.labs.len(), policy.points_of("lab_2b::count_2B")), (2, 2.0));
        assert_eq!(policy.visibility_of("lab_2b::count_2B", false), Visibility::Hidden);
        let defaults = Policy::default();
        assert_eq!(
            format!("{:?}", (policy.seeds, policy.limits)),
            format!("{:?}", (defaults.seeds, defaults.limits))
        );
    }
}
