//! Rounds points to the two decimals that are shown, in the same way at home and in the grader.

use super::policy::points_text;

/// A sum of points to nine decimals, so that three shares of 0.4 points are written as 1.2.
pub fn total(points: impl Iterator<Item = f64>) -> f64 {
    // The sum of nothing is -0, which JSON would show.
    (points.sum::<f64>() * 1e9).round() / 1e9 + 0.0
}

/// The number that [`points_text`] shows.
pub fn rounded(points: f64) -> f64 {
    points_text(points).parse().unwrap_or(points) + 0.0
}

/// Rounds the parts of a rounded `whole` so that they add up to it, by the method of the largest remainder. A part
/// moves by at most one hundredth from its nearest value, and a part of 0 stays 0.
pub fn apportioned(parts: &[f64], whole: f64) -> Vec<f64> {
    let mut shown = Vec::from_iter(parts.iter().map(|part| rounded(*part)));
    let missing = rounded(whole - shown.iter().sum::<f64>());
    let step = 0.01_f64.copysign(missing);
    let remainder = |at: &usize| (parts[*at] - shown[*at]) / step;
    let mut order = Vec::from_iter((0..parts.len()).filter(|at| parts[*at] != 0.0));
    order.sort_by(|one, other| remainder(other).total_cmp(&remainder(one)));
    for at in order.into_iter().take((missing / step).round() as usize) {
        shown[at] = rounded(shown[at] + step);
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_with_the_largest_remainders_make_up_the_difference() {
        assert_eq!(apportioned(&[0.0, 0.333, 0.334, 0.333], 1.0), [0.0, 0.33, 0.34, 0.33]);
        assert_eq!(apportioned(&[0.667, 0.666, 0.667], 2.0), [0.67, 0.66, 0.67]);
        assert_eq!(apportioned(&[1.5, -0.25], 1.25), [1.5, -0.25]);
    }
}
