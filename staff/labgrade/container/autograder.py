"""Classroom 50 runs this script in the student's checkout, in the image of docs/staff/hosts.md.

It reads `result.json` there, and shows `release-body.md`. Any exit code but 0 means that there is no grade.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

# The workflow ends after 15 minutes, which include the download of the image.
WITHIN = 600


def main() -> int:
    policy = Path(__file__).resolve().parent / "policy.toml"
    with tempfile.TemporaryDirectory() as out:
        command = ["labgrade", "grade", "--submission", ".", "--policy", str(policy), "--within", str(WITHIN)]
        code = subprocess.call([*command, "--format", "classroom50,markdown", "--out", out])
        if code != 0:
            return code
        # The assignment's `release_assets` attaches these to the release.
        pages = [(page.name, page.name) for page in Path(out).glob("*.timeline.html")]
        for ours, theirs in [("result.json", "result.json"), ("grade.md", "release-body.md"), *pages]:
            # The student may have committed a link of this name.
            Path(theirs).unlink(missing_ok=True)
            shutil.copyfile(Path(out, ours), theirs)
    return 0


sys.exit(main())
