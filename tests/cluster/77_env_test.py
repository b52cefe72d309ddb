# SPDX-License-Identifier: Apache-2.0
"""The chart value `env` through Helm's installs, upgrades and rollbacks, also from version 0.3.0,
which listed an overridden variable twice. Only the stored DaemonSets are checked."""
import contextlib
import tempfile

from harness import ROOT, SYSTEM, api, check, cluster, helm, kubectl, main, netns, weft

PATH = "scripts/deploy/kubernetes/chart"
CHART = f"{ROOT}/{PATH}"
WITH_DUPLICATES = "a1ee7f4"
DEFAULT, FIRST, SECOND = "10.32.0.0/12", "10.1.0.0/16", "10.2.0.0/16"
UNRELATED = "--set=env.EXTRA_ARGS=--log-level=debug"
FORCE = {3: ["--force"], 4: ["--server-side=false", "--force-replace"]}


def override(cidr):
    return f"--set=env.IPALLOC_RANGE={cidr}"


def deploy(major, chart, *options):
    helm(major, "upgrade", "--install", "weft", chart, "--set=nodeSelector.test=nowhere", *options)


def expect(what, cidr):
    found = []
    for name in ("weave-net", "weave-net-standby"):
        spec = api().get(f"/apis/apps/v1/namespaces/{SYSTEM}/daemonsets/{name}")["spec"]
        env = spec["template"]["spec"]["containers"][0]["env"]
        found.append({one["name"]: one.get("value") for one in env}.get("IPALLOC_RANGE"))
    check(what, found == [cidr, cidr], str(found))


@contextlib.contextmanager
def old_release(major, *options):
    weft.uninstall(cluster())
    with tempfile.TemporaryDirectory() as directory:
        netns.sh("git", "-C", ROOT, "archive", "--prefix=weft/", "-o", f"{directory}/weft.tgz",
                 f"{WITH_DUPLICATES}:{PATH}")
        deploy(major, f"{directory}/weft.tgz", *options)
    try:
        yield
    finally:
        helm(major, "uninstall", "weft")


def override_added_later():
    for major in (3, 4):
        with old_release(major, UNRELATED):
            deploy(major, CHART, UNRELATED)
            for cidr in (FIRST, SECOND):
                deploy(major, CHART, UNRELATED, override(cidr))
                expect(f"Helm {major} sets an override to {cidr}", cidr)
            deploy(major, CHART, UNRELATED)
            expect("without the override, the default is back", DEFAULT)


def override_added_with_the_upgrade():
    with old_release(3):
        deploy(3, CHART, override(FIRST))
        expect("an override that comes with the upgrade applies", FIRST)
        deploy(3, CHART, override(SECOND))
        expect("it can be changed", SECOND)


def override_kept():
    with old_release(3, override(FIRST)):
        deploy(3, CHART, override(FIRST))
        expect("an upgrade keeps an override", FIRST)
        helm(3, "rollback", "weft")
        expect("a rollback keeps it", FIRST)


def several_overrides_kept():
    options = (override(FIRST), UNRELATED,
               "--set-string=env.HAIRPIN_MODE=false,env.NO_MASQ_LOCAL=0,env.CONN_LIMIT=50")
    with old_release(3, *options):
        deploy(3, CHART, *options)
        expect("an upgrade keeps several overrides", FIRST)
        helm(3, "rollback", "weft")
        expect("a rollback keeps them", FIRST)


def duplicate_changed():
    for major, change in ((3, override(SECOND)), (4, f"--set=ipam.range={SECOND}")):
        with old_release(3, override(FIRST)):
            refusal = ""
            try:
                deploy(major, CHART, change)
            except netns.LabError as error:
                refusal = str(error)
            check(f"Helm {major} refuses to change a duplicate", "IPALLOC_RANGE twice" in refusal)
            deploy(major, CHART, change, "--set=serverSideApply=true", *FORCE[major])
            expect("the advised command changes it", SECOND)
            deploy(major, CHART, override(FIRST))
            expect("later changes need no option", FIRST)
            helm(major, "rollback", "weft", "1", *FORCE[major])
            expect("a forced rollback restores the first revision", FIRST)


def apply_rendered(*options):
    kubectl("apply", "-f", "-", stdin=netns.sh(f"{CHART}/../render", "--print", *options))


def rendered_and_adopted():
    weft.uninstall(cluster())
    apply_rendered(override(FIRST))
    for _ in range(2):
        apply_rendered(override(SECOND), "--set=serverSideApply=true")
    expect("kubectl replaces a duplicate when it applies twice", SECOND)
    weft.uninstall(cluster())
    apply_rendered()
    apply_rendered(override(FIRST))
    expect("kubectl adds an override", FIRST)
    for major, options in ((4, ["--server-side=false"]), (3, [])):
        apply_rendered(override(FIRST))
        deploy(major, CHART, override(FIRST), "--take-ownership", *options)
        expect(f"Helm {major} adopts an installation with an override", FIRST)
        helm(major, "uninstall", "weft")
        weft.uninstall(cluster())


main(override_added_later, override_added_with_the_upgrade, override_kept, several_overrides_kept,
     duplicate_changed, rendered_and_adopted)
