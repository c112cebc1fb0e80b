//! Commands in container images, which the tests assemble from this machine's programs. The crate `squall-image` has
//! the tests of their formats.

use super::{Lab, SERVER};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

const TOOLS: &str = "sh cat chmod chown cp id ln ls mkdir mv readlink rm rmdir sleep stat sync truncate";
const ENTRY_SCRIPT: &str = "#!/bin/sh\n[ $(id -u) != 0 ] || { chown -R store /data && exec become store $0 \"$@\"; }\n\
                            echo entered as $(id -un)\nexec \"$@\"\n";
const IN_IMAGE: &str = "[[process]]\nname = 'store'\nimage = '{here}/image'\n";
const CLIENT: &str =
    "[system]\nworkload = 'g-set'\ndurable = true\n[client]\nimage = 'image'\ncommand = 'store client'\n";

fn output_of(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The root folder of an image that is being made.
pub(super) struct Root(PathBuf);

impl Root {
    /// Returns one with a shell, some tools and `store`.
    pub(super) fn new(lab: &Lab) -> Self {
        let root = Self(lab.0.with_file_name("root"));
        for tool in TOOLS.split(' ') {
            root.add_program(&Path::new("/bin").join(tool), &format!("/bin/{tool}"));
        }
        lab.compile("become", &[]);
        for name in ["store", "become"] {
            root.add_program(&lab.0.join(name), &format!("/opt/app-1/{name}"));
        }
        symlink("/opt/app-1", root.prepare("/opt/app")).unwrap();
        root.write("/opt/app-1/entry", ENTRY_SCRIPT);
        root.write(
            "/etc/passwd",
            "root:x:0:0::/root:/bin/sh\nstore:x:999:998::/data:/bin/sh\n",
        );
        root.write("/etc/group", "root:x:0:\nstore:x:998:\nkeys:x:7:store\n");
        root.write("/etc/app/conf", "old\n");
        root.write("/etc/app/gone", "old\n");
        root
    }

    fn prepare(&self, path: &str) -> PathBuf {
        let real = self.0.join(&path[1..]);
        fs::create_dir_all(real.parent().unwrap()).unwrap();
        real
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        fs::write(self.prepare(path), text).unwrap();
        fs::set_permissions(self.prepare(path), fs::Permissions::from_mode(0o755)).unwrap();
    }

    pub(super) fn add_program(&self, real: &Path, path: &str) {
        fs::copy(real, self.prepare(path)).unwrap();
        for library in list_libraries(real).iter().filter(|it| !self.prepare(it).exists()) {
            fs::copy(library, self.prepare(library)).unwrap();
        }
    }

    /// Saves it in the folder `name` of a lab, as `docker save` would. `changes` go into its configuration.
    pub(super) fn save(&self, lab: &Lab, name: &str, changes: &Value) {
        let folder = lab.0.join(name);
        fs::create_dir_all(&folder).unwrap();
        let layer = folder.join("layer.tar");
        output_of(
            Command::new("tar")
                .arg("-cf")
                .arg(&layer)
                .arg("-C")
                .arg(&self.0)
                .arg("."),
        );
        let diff_id = format!("sha256:{}", &output_of(Command::new("sha256sum").arg(layer))[..64]);
        let mut config = json!({
            "Entrypoint": ["entry"], "Cmd": ["store", "serve", "sync"], "WorkingDir": "/data",
            "Env": ["PATH=/bin:/opt/app", "KEPT={node}", "REPLACED=image"],
        });
        config
            .as_object_mut()
            .unwrap()
            .extend(changes.as_object().unwrap().clone());
        let rootfs = json!({ "type": "layers", "diff_ids": [diff_id] });
        let config = json!({ "architecture": "amd64", "os": "linux", "config": config, "rootfs": rootfs });
        fs::write(folder.join("config.json"), config.to_string()).unwrap();
        let manifest = json!([{ "Config": "config.json", "Layers": ["layer.tar"] }]);
        fs::write(folder.join("manifest.json"), manifest.to_string()).unwrap();
    }
}

/// The loader is the last.
fn list_libraries(program: &Path) -> Vec<String> {
    let listed = output_of(Command::new("ldd").arg(program));
    let paths = listed.split_whitespace().filter(|word| word.starts_with('/'));
    paths.map(str::to_owned).collect()
}

pub(super) fn lab_with_image(text: &str) -> Lab {
    let lab = Lab::new(text);
    Root::new(&lab).save(&lab, "image", &json!({}));
    lab
}

/// Returns a test in the image that passes if each line of `script` does.
pub(super) fn test(name: &str, script: &str, keys: &str) -> String {
    format!("[[test]]\nname = '{name}'\nphase = 'end'\nimage = 'image'\ncommand = '''sh -exc '{script}' '''\n{keys}\n")
}

#[test]
fn a_server_and_its_client_run_from_an_image_through_its_entry_script() {
    let lab = lab_with_image(&format!(
        "{CLIENT}{IN_IMAGE}situations.entered = '^entered as store$'\n"
    ));
    lab.squall("run crashes --seed 0").assert_ends(0, &["PASS", "entered"]);
}

#[test]
fn the_image_gives_what_the_file_does_not_override() {
    let script = r#"[ "$(id)" = "uid=999(store) gid=998(store) groups=998(store),7(keys)" ]
        [ "$(pwd -P) $HOME $HOSTNAME $REPLACED" = "/data /data c0 c0" ]; case $KEPT in ?node?) ;; *) exit 1; esac
        [ "$(cat /opt/app-1/given /etc/app/conf relative)" = 123 ]; [ $(stat -c %u:%g /data) = 999:998 ]
        [ $(readlink /proc/$$/exe) = /bin/sh ]; case $(cat /proc/$$/maps) in *" /bin/sh"*) ;; *) exit 1; esac"#;
    let keys = "env.REPLACED = '{node}'\nfiles = { '/opt/app/given' = '1', '/etc/app/conf' = '2', relative = '3' }";
    let process = format!("{IN_IMAGE}command = \"{{entrypoint}} sh -c 'echo {{node}}; sleep 999'\"\nready = '^n0$'\n");
    let lab = Lab::new(&format!("{process}{}", test("check", script, keys)));
    Root::new(&lab).save(&lab, "image", &json!({ "User": "store" }));
    lab.run_calm().assert_ends(0, &["test check 1 of 1"]);
}

#[test]
fn programs_change_the_files_of_their_image_and_of_no_other_root() {
    let change = r#"exec 3</etc/app/conf; echo new >>/etc/app/conf; [ "$(cat <&3)" = "$(cat /etc/app/conf)" ]
        echo 1.2.3.4 added >>/etc/hosts; case $(cat /etc/hosts) in *localhost*added) ;; *) exit 1; esac
        truncate -s 1 /etc/group; [ $(cat /etc/group) = r ]; sync /etc/passwd
        rmdir /etc/app && exit 1; rm /etc/app/gone; mv /etc/app /etc/moved; [ $(ls /etc/moved) = conf ]
        cp /bin/cat /tmp/copy; ln /bin/cat /tmp/link; chmod 644 /bin/cat; /bin/cat </dev/null && exit 1
        [ $(stat -c %h:%a /tmp/link) = 2:644 ]; rm /bin/cat /tmp/link; /tmp/copy /etc/moved/conf"#;
    let same = test("same", "[ ! -e /etc/app ]; [ -e /etc/moved/conf ]", "");
    let other = test("other", "[ $(cat /etc/app/gone) = old ]; [ ! -e /tmp/copy ]", "").replace("'image'", "'other'");
    let host = test("host", "[ ! -e /tmp/copy ]", "").replace("image = 'image'", "");
    let lab = Lab::new(&format!("{SERVER}{}{same}{other}{host}", test("change", change, "")));
    let root = Root::new(&lab);
    root.save(&lab, "image", &json!({}));
    root.save(&lab, "other", &json!({ "Cmd": null }));
    // The second run shows that the cache is as it was.
    for _ in 0..2 {
        lab.run_calm()
            .assert_ends(0, &["change 1 of 1", "same 1 of 1", "other 1 of 1", "host 1 of 1"]);
    }
}

#[test]
fn a_power_cut_can_undo_only_the_unsynced_changes_to_an_image() {
    let script = "#!/bin/sh\nif [ -e /data/ran ]; then\n\
                  [ \"$(cat /etc/synced)\" = oldnew ] || echo wrong\n[ -e /etc/app/gone ] && echo undone\n\
                  [ \"$(cat /etc/app/conf)\" = old ] && echo lost\nelse\n\
                  printf new >>/etc/synced; : >/data/ran; sync\n\
                  { sleep 0.9; rm /etc/app/gone; echo new >>/etc/app/conf; } &\n\
                  fi\nexec store serve sync\n";
    let keys = "command = '/start'\nsituations = { undone = 'undone', lost = 'lost', wrong = 'wrong' }\n";
    let lab = Lab::new(&format!("[expect]\nnever = ['wrong']\n{CLIENT}{IN_IMAGE}{keys}"));
    let root = Root::new(&lab);
    root.write("/start", script);
    root.write("/etc/synced", "old");
    root.save(&lab, "image", &json!({}));
    let scenario = "schema = 'squall-scenario/1'\nname = 'cut'\ntime.chaos = '2s'\nexpect.reach = ['undone', 'lost']\n\
                    fault = [{ kind = 'power-loss', at = '1s', for = '200ms' }]\n";
    lab.write("cut.toml", scenario);
    lab.squall("sweep cut.toml --seeds 0..16")
        .assert_ends(0, &["undone", "lost"]);
}

#[test]
fn no_path_or_link_leads_from_an_image_to_a_real_file() {
    let lab = Lab::new("");
    let outside = lab.0.with_file_name("outside");
    fs::write(&outside, "real").unwrap();
    lab.write("beside", "real");
    symlink(&outside, lab.0.join("leads-out")).unwrap();
    let root = Root::new(&lab);
    symlink(&outside, root.prepare("/absolute")).unwrap();
    symlink(
        format!("{}{}", "../".repeat(30), outside.display()),
        root.prepare("/relative"),
    )
    .unwrap();
    root.save(&lab, "image", &json!({}));
    let hidden = "for path in /absolute /relative /../../$OUTSIDE $OUTSIDE /proc/self/root/$OUTSIDE \"$BESIDE\" \
                  $SHARED/../outside $SHARED/leads-out; do [ ! -e \"$path\" ]; cat \"$path\" && exit 1; done; :";
    let keys = format!("env.OUTSIDE = {outside:?}\nenv.BESIDE = {:?}\n", lab.0.join("beside"));
    let shared = test(
        "shared",
        &format!("cat $SHARED/beside; {hidden}"),
        &format!("{keys}env.SHARED = '{{here}}'"),
    );
    let writes = "mkdir -p ${OUTSIDE%/*}; echo new >/absolute; [ $(cat $OUTSIDE) = new ]; rm $OUTSIDE";
    lab.describe(&format!(
        "{SERVER}{}{shared}{}",
        test("plain", hidden, &keys),
        test("writes", writes, &keys)
    ));
    lab.run_calm()
        .assert_ends(0, &["plain 1 of 1", "shared 1 of 1", "writes 1 of 1"]);
    assert_eq!(fs::read_to_string(outside).unwrap(), "real");
}

#[test]
fn a_program_gets_the_loader_of_its_image_and_a_missing_one_is_named() {
    let lab = Lab::new("");
    let root = Root::new(&lab);
    let loader = list_libraries(&lab.0.join("become")).pop().unwrap();
    lab.compile("become", &["-Wl,--dynamic-linker=/only/here.so"]);
    fs::copy(lab.0.join("become"), root.prepare("/bin/become")).unwrap();
    root.save(&lab, "without", &json!({}));
    fs::copy(loader, root.prepare("/only/here.so")).unwrap();
    root.save(&lab, "image", &json!({}));

    let process = format!("{IN_IMAGE}command = 'become store store serve sync'\n");
    lab.describe(&format!("{CLIENT}{process}"));
    lab.run_calm().assert_ends(0, &["PASS"]);
    for (process, why) in [
        (process.replace("/image", "/without"), "is not in the image"),
        (SERVER.replace("/store", "/become"), "is not on this machine"),
    ] {
        lab.describe(&format!("{CLIENT}{process}"));
        lab.run_calm()
            .assert_ends(3, &[&format!("its dynamic loader /only/here.so {why}")]);
    }
}

#[test]
fn a_capsule_replays_from_another_folder_and_cache_and_names_another_image() {
    let lab = lab_with_image(&format!("{CLIENT}{IN_IMAGE}"));
    lab.squall("run crashes --seed 0 --capsule capsule.json")
        .assert_ends(0, &[]);
    let capsule = lab.0.join("capsule.json");
    let text = fs::read_to_string(&capsule).unwrap();
    assert!(
        text.contains("store=sha256:") && !text.contains("squall/images"),
        "{text}"
    );

    let moved = Lab(lab.0.with_file_name("a colleague's deeper folder").join("app"));
    fs::create_dir_all(&moved.0).unwrap();
    fs::copy(&capsule, moved.0.join("capsule.json")).unwrap();
    fs::copy(lab.0.join("system.toml"), moved.0.join("system.toml")).unwrap();
    fs::rename(lab.0.join("image"), moved.0.join("image")).unwrap();
    let replay = || {
        let mut squall = crate::command();
        squall.env("XDG_CACHE_HOME", moved.0.join("cache"));
        moved.call_with(squall, "replay capsule.json --expect same --system system.toml")
    };
    replay().assert_ends(0, &[]);
    Root(lab.0.with_file_name("root")).save(&moved, "image", &json!({ "Cmd": null }));
    let changed = replay();
    changed.assert_ends(
        changed.code.unwrap(),
        &["the image of store is sha256:", "but was sha256:"],
    );
}

#[test]
fn a_mistake_about_an_image_is_refused_with_its_line_and_a_remedy() {
    let lab = Lab::new("");
    let root = Root::new(&lab);
    root.save(&lab, "image", &json!({}));
    root.save(&lab, "idle", &json!({ "Entrypoint": null, "Cmd": null }));
    root.save(&lab, "stranger", &json!({ "User": "nobody" }));
    for (keys, what) in [
        ("image = 'redis:7'", "Squall pulls nothing"),
        ("image = 'store'", "is no container image"),
        ("image = 'image:v2'", "it has no tags, and not v2"),
        ("image = 'idle'", "has no entry point or command"),
        ("image = 'stranger'", "has no user \"nobody\""),
        ("image = 'image'\ncommand = 'env'", "has no program \"env\" on its PATH"),
        ("image = 'image'\nfiles.'/opt/app' = ''", "is a folder of the image"),
        (
            "image = 'image'\nfiles.'/bin/sh/x' = ''",
            "lies below a file of the image",
        ),
        (
            "image = 'image'\ncommand = '/run'\nfiles.'/run' = '#!/bin/bash'",
            "interpreter \"/bin/bash\" is not in",
        ),
        ("command = '{entrypoint} x'", "a command that has an `image`"),
        ("", "lacks `command`"),
    ] {
        lab.describe(&format!("[[process]]\nname = 'store'\n{keys}\n"));
        lab.run_calm().assert_ends(3, &["system.toml:", what]);
    }
}
