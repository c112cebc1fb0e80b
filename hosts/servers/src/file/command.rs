//! The keys `command`, `directory`, `env`, `files` and `hostname`, which a process, the client and a test all have.

use super::directory::{OF_KERNEL, WorkingDirectory};
use super::escape::unescape;
use super::image::{self, FirstView, Imported, Words};
use super::keys::NAMES;
use super::layout::Layout;
use super::script::{self, Surroundings};
use super::section::{Result, Section, shown};
use super::volumes::{OwnMounts, Volumes};
use squall_base::spelling;
use squall_fs::{Files, Volume};
use squall_hosting::programs::{self, SEARCH_PATHS};
use squall_linux::SDK_FOLDER;
use squall_scenario::scenario::{NamedChoices, nearest};
use std::path::Path;
use toml::Value;

const SHELL_WORDS: [&str; 10] = ["|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>&1"];
/// gethostname(2): `HOST_NAME_MAX`.
const HOST_NAME_BYTES_MAX: usize = 64;

pub(crate) struct Command {
    /// The first is an absolute path as the node sees it, and has no names left in it.
    words: Vec<String>,
    /// How many of those words are as they must stay: the program, and the others that come from an image.
    fixed_words: usize,
    /// Those of the system file. They override the image's.
    variables: Vec<(String, String)>,
    pub image: Option<Imported>,
    pub mounts: OwnMounts,
    /// With `{node}` and `{number}` still in it.
    host_name: Option<String>,
    directory: WorkingDirectory,
    /// Whether it is that of a dependency, whose files no fault reaches.
    pub is_spared: bool,
    /// Each path begins at the root of the disk.
    pub files: Vec<(String, String)>,
    /// The real files and folders that hold its code.
    pub readable: Vec<String>,
}

/// What stands for each `{name}` on one machine.
pub(crate) struct Names<'a> {
    pub node: String,
    pub number: u16,
    pub address: String,
    pub here: &'a str,
    pub choices: &'a NamedChoices,
    /// The text of the file's own `system.choices`. A stored run may be older than one of its lists.
    pub listed: &'a str,
    /// What the names of volumes stand for.
    pub volumes: &'a Volumes,
}

impl Names<'_> {
    pub(crate) fn fill(&self, text: &str) -> String {
        let mut text = self.choices.fill(text);
        for (name, values) in self.listed.split_whitespace().filter_map(|list| list.split_once('=')) {
            text = NamedChoices::replace(&text, name, values.split(',').next().unwrap_or_default());
        }
        let number = self.number.to_string();
        for (name, value) in NAMES.into_iter().zip([&*self.node, &number, &self.address, self.here]) {
            text = NamedChoices::replace(&text, name, value);
        }
        unescape(&text).into_owned()
    }
}

impl Command {
    /// `key` has its command line: `command` or `upgrade`.
    pub(super) fn read(section: &Section<'_>, key: &str, layout: &mut Layout, choices: &str) -> Result<Self> {
        if let Some(image) = image::read(section, layout)? {
            return Self::read_in_image(section, key, layout, choices, image);
        }
        let directory = WorkingDirectory::read(section, layout, choices)?;
        let mut files = read_files(section, &directory)?;
        let mounts = OwnMounts::read(section, layout, None)?;
        mounts.check_files(section, &files)?;
        mounts.mount_over(Files::new(&Volume::default()), section)?;
        let host_name = read_host_name(section)?;
        let mut words = read_words(section, key)?;
        image::check_entrypoint(section, key, &words, false)?;
        let program = layout.fill_here(&words[0]);
        let on_disk = if program.contains('/') {
            directory.require(&program, section, key)?
        } else {
            directory.resolve(&program).unwrap_or_default()
        };
        let mut readable = Vec::new();
        if program.contains('/') && files.iter().any(|(path, _)| *path == on_disk) {
            words[0] = on_disk;
        } else if files.iter().any(|(path, _)| *path == on_disk) && programs::locate(&program).is_none() {
            let what = format!("\"{}\" is one of `files`, and not on the PATH", shown(&program));
            return section.refuse(key, what, &format!("write ./{}", shown(&program)));
        } else {
            let real = find_program(section, key, &program, layout, &directory)?;
            let starts_here = words[0].starts_with("{here}") || program.contains('/') && !program.starts_with('/');
            readable = programs::list_readable(&spelling::to_path(&real));
            if !program.contains('/') {
                layout.programs.insert(program.clone(), real.clone());
            }
            words[0] = layout.add_program(
                &spelling::to_path(&real),
                starts_here.then(|| if program.starts_with('/') { program } else { on_disk }),
            );
        }
        for word in &mut words[1..] {
            *word = layout.hide_installations(word);
        }
        // The node would look for a file in a mounted folder at the fixed path, even if it is given the real one.
        for path in files.iter_mut().map(|(path, _)| path) {
            if let Some(fixed) = layout.mounts.unalias(path) {
                *path = fixed;
            }
        }

        let real_directory = directory.find_real().map(|path| layout.to_real(path));
        readable.extend(real_directory.filter(|path| path != "/"));

        let mut variables = programs::list_usual_variables(Path::new(&words[0]));
        variables.extend(directory.text.clone().map(|text| ("PWD".to_owned(), text)));
        variables.extend(host_name.clone().map(|name| ("HOSTNAME".to_owned(), name)));
        variables.extend(list_sdk_variables());
        for (name, value) in read_variables(section)? {
            if SEARCH_PATHS.contains(&name.as_str()) {
                for path in layout.fill_here(&value).split(':') {
                    readable.extend(programs::list_searched(&layout.to_real(path)));
                }
            }
            variables.retain(|(usual, _)| *usual != name);
            variables.push((name, layout.hide_installations(&value)));
        }
        Ok(Self {
            words,
            fixed_words: 1,
            variables,
            image: None,
            mounts,
            host_name,
            directory,
            is_spared: is_dependency(section),
            files,
            readable,
        })
    }

    fn read_in_image(
        section: &Section<'_>,
        key: &str,
        layout: &mut Layout,
        choices: &str,
        image: Imported,
    ) -> Result<Self> {
        let directory = WorkingDirectory::read_in_image(section, layout, choices, &image.image.config.directory)?;
        let files = read_files(section, &directory)?;
        let mounts = OwnMounts::read(section, layout, Some(&image.image.view()))?;
        mounts.check_files(section, &files)?;
        let view = FirstView {
            files: mounts.mount_over(image.image.view(), section)?,
            mounts: &mounts,
            own_files: &files,
        };
        view.check_files(section)?;
        let host_name = read_host_name(section)?;
        let own = section
            .table
            .contains_key(key)
            .then(|| read_words(section, key))
            .transpose()?;
        image::check_entrypoint(section, key, own.as_deref().unwrap_or_default(), true)?;
        let Words { of_image, of_file } = image.complete(own);
        let fixed_words = of_image.len().max(1);
        let mut words = [of_image, of_file].concat();
        if words.is_empty() {
            let what = "the image has no entry point or command to start".to_owned();
            return section.refuse("image", what, "name one of its programs in `command`");
        }

        let mut variables = vec![(
            "HOSTNAME".to_owned(),
            host_name.as_deref().unwrap_or("{node}").to_owned(),
        )];
        variables.extend(list_sdk_variables());
        for (name, value) in read_variables(section)? {
            variables.retain(|(usual, _)| *usual != name);
            variables.push((name, value));
        }
        let program = layout.fill_here(&words[0]);
        let absolute = directory.resolve(&program).filter(|_| program.contains('/'));
        words[0] = match absolute {
            Some(path) if path.starts_with(&layout.seen_here) && files.iter().all(|(own, _)| *own != path) => {
                find_program(section, key, &path, layout, &directory).map(|_| path)?
            }
            _ => {
                let of_image = image.list_variables();
                let search_path = variables.iter().chain(&of_image).find(|(name, _)| name == "PATH");
                let search_path = search_path.map_or("", |(_, value)| value);
                view.find_program(section, key, &program, search_path, &directory)?
            }
        };
        Ok(Self {
            words,
            fixed_words,
            variables,
            image: Some(image),
            mounts,
            host_name,
            directory,
            is_spared: is_dependency(section),
            files,
            readable: Vec::new(),
        })
    }

    /// Returns the digest of its image. The commands of a machine share their files if they agree in this.
    pub(crate) fn find_digest(&self) -> Option<&str> {
        Some(&self.image.as_ref()?.image.digest)
    }

    /// Returns what its image says about itself, such as its stop signal and its health check.
    pub(crate) fn find_config(&self) -> Option<&squall_image::Config> {
        Some(&self.image.as_ref()?.image.config)
    }

    /// Takes only the folders of code from an installation that is the user's home folder, or holds it.
    pub(super) fn keep_out_of_home(&mut self) {
        self.readable = programs::keep_out_of_home(std::mem::take(&mut self.readable));
    }

    /// Refuses a program that is a script which Linux could not start. The `neighbours` share its disk.
    pub(super) fn check_script(
        &self,
        section: &Section<'_>,
        key: &str,
        layout: &Layout,
        neighbours: &[&Self],
    ) -> Result<()> {
        // These checks look for interpreters on the real machine.
        if self.image.is_some() {
            return Ok(());
        }
        let files = neighbours.iter().flat_map(|other| &other.files).chain(&self.files);
        let search_path = self.variables.iter().find(|(name, _)| name == "PATH");
        let around = Surroundings {
            key,
            layout,
            directory: &self.directory,
            search_path: search_path.map_or("", |(_, value)| value),
            files: files.map(|(path, _)| path.as_str()).collect(),
        };
        let own = section.table.get("files").and_then(Value::as_table);
        match own
            .into_iter()
            .flatten()
            .find(|(path, _)| self.directory.resolve(path).as_ref() == Some(&self.words[0]))
        {
            Some((path, text)) => script::check_own(section, path, text.as_str().unwrap_or_default(), &around),
            None => script::check_real(section, &spelling::to_path(&layout.to_real(&self.words[0])), &around),
        }
    }

    pub(crate) fn fill(&self, names: &Names<'_>, has_input: bool) -> squall_linux::Command {
        let (fixed, arguments) = self.words.split_at(self.fixed_words);
        let mut variables = self.image.as_ref().map(Imported::list_variables).unwrap_or_default();
        variables.retain(|(name, _)| self.variables.iter().all(|(own, _)| own != name));
        variables.extend(
            self.variables
                .iter()
                .map(|(name, value)| (name.clone(), names.fill(value))),
        );
        squall_linux::Command {
            words: fixed
                .iter()
                .cloned()
                .chain(arguments.iter().map(|word| names.fill(word)))
                .collect(),
            variables,
            container: self.image.as_ref().map(Imported::to_container),
            has_input,
            directory: self.directory.text.as_ref().map(|text| names.fill(text)),
            is_spared: self.is_spared,
            host_name: self.host_name.as_ref().map(|name| names.fill(name)),
            mounts: names.volumes.list_mounts(&self.mounts, &names.node),
            tmpfs: self.mounts.list_tmpfs(&self.files, &|text| names.fill(text)),
            joins: None,
        }
    }

    /// Returns its working directory, if that is a folder of the simulated disk alone.
    pub(crate) fn find_own_directory(&self, names: &Names<'_>) -> Option<String> {
        let text = self.directory.text.as_ref().filter(|text| text.starts_with('/'))?;
        Some(names.fill(text))
    }

    /// Returns one of the `files` of `other` that has the path of its working directory, or of a folder above it.
    pub(super) fn find_file_in_way<'a>(&self, other: &'a Self) -> Option<&'a str> {
        let directory = self.directory.resolve(".").or(self.directory.text.clone())?;
        let mut paths = other.files.iter().map(|(path, _)| path.as_str());
        paths.find(|path| Path::new(&directory).starts_with(path))
    }

    /// Returns the texts in which names are replaced.
    pub(crate) fn list_texts(&self) -> impl Iterator<Item = &str> {
        let values = self.variables.iter().chain(&self.files).map(|(_, value)| value);
        self.words[self.fixed_words..].iter().chain(values).map(String::as_str)
    }
}

fn is_dependency(section: &Section<'_>) -> bool {
    let is_set = |key: &&str| section.table.get(*key) == Some(&Value::Boolean(true));
    ["dependency", "fixture"].iter().any(is_set)
}

fn read_host_name(section: &Section<'_>) -> Result<Option<String>> {
    if !section.table.contains_key("hostname") {
        return Ok(None);
    }
    let text = section.text("hostname");
    let longest = text.replace("{node}", "n999").replace("{number}", "999");
    let has_fit_letters = longest
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || "-._".contains(it));
    if !has_fit_letters || !(1..=HOST_NAME_BYTES_MAX).contains(&longest.len()) {
        let remedy = "use up to 64 letters, digits, `-`, `_` and `.`. Only {node} and {number} are replaced in it";
        return section.refuse("hostname", format!("\"{}\" cannot be a host name", shown(text)), remedy);
    }
    Ok(Some(text.to_owned()))
}

fn list_sdk_variables() -> [(String, String); 2] {
    [
        ("ANTITHESIS_OUTPUT_DIR".to_owned(), SDK_FOLDER.to_owned()),
        (
            "ANTITHESIS_SDK_LOCAL_OUTPUT".to_owned(),
            format!("{SDK_FOLDER}/sdk.jsonl"),
        ),
    ]
}

pub(super) fn read_words(section: &Section<'_>, key: &str) -> Result<Vec<String>> {
    let text = section.text(key);
    let refuse = |what: String, remedy: &str| section.refuse(key, what, remedy);
    let Some(words) = shlex::split(text) else {
        return refuse(
            format!("a quotation mark in `{key}` is not closed"),
            "close it, or put \\ before it",
        );
    };
    if words.is_empty() {
        return refuse(format!("`{key}` is empty"), "name a program, with its arguments");
    }
    // A word in quotes is meant for the program.
    let mut unquoted = text.split_whitespace().filter(|word| words.iter().any(|it| it == word));
    if let Some(operator) = unquoted.find(|word| SHELL_WORDS.contains(word)) {
        let what = format!("`{key}` has `{operator}`, but no shell reads it");
        return refuse(what, "write sh -c '…', or put a script into `files`");
    }
    if words[0].contains('=') && !words[0].contains('/') {
        let what = format!("`{key}` begins with \"{}\", but no shell reads it", shown(&words[0]));
        return refuse(what, "set variables as in env = { NAME = \"value\" }");
    }
    Ok(words)
}

/// Returns the real path of a program.
fn find_program(
    section: &Section<'_>,
    key: &str,
    program: &str,
    layout: &Layout,
    directory: &WorkingDirectory,
) -> Result<String> {
    let program = &*layout.to_real(program);
    let name = shown(program);
    let refuse = |what: String, remedy: &str| section.refuse(key, what, remedy);
    let in_real_directory = directory.find_real().and_then(|_| directory.resolve(program));
    let in_real_directory = in_real_directory.map(|path| layout.to_real(&path));
    let program = match &in_real_directory {
        Some(path) if program.contains('/') && !program.starts_with('/') => path,
        Some(path)
            if !program.contains('/') && programs::locate(program).is_none() && spelling::to_path(path).is_file() =>
        {
            let what = format!("\"{name}\" lies in `directory`, and not on the PATH");
            return refuse(what, &format!("write ./{name}"));
        }
        _ => program,
    };
    if !program.starts_with('/') && (program.contains('/') || programs::locate(program).is_none()) {
        if spelling::to_path(&layout.here).join(program).is_file() {
            let remedy = format!(
                "a command starts on its machine's own disk: write {{here}}/{}, or set directory = \"{{here}}\"",
                name.trim_start_matches("./")
            );
            return refuse(
                format!("\"{name}\" lies beside this file, and not on the node"),
                &remedy,
            );
        }
        let remedy = "install it, or write its whole path. {here} stands for the folder of this file";
        return refuse(format!("there is no program \"{name}\" on the PATH"), remedy);
    }
    match programs::locate(program) {
        Some(path) if programs::is_executable(&path) => Ok(spelling::of_path(path)),
        Some(_) => refuse(
            format!("\"{name}\" is not executable"),
            "use `chmod +x`, or name its interpreter before it",
        ),
        None => refuse(
            format!("there is no program \"{}\"", squall_base::plain::line(program)),
            "build or install it. Only {here} is replaced in the first word",
        ),
    }
}

fn read_variables(section: &Section<'_>) -> Result<Vec<(String, String)>> {
    let Some(env) = section.find_section("env") else {
        return Ok(Vec::new());
    };
    let mut variables = Vec::new();
    for (name, value) in env.table {
        if name.is_empty() || name.contains(['=', '\0']) {
            let what = format!("\"{}\" cannot be the name of a variable", shown(name));
            return env.refuse(name, what, "write it as in env = { NAME = \"value\" }");
        }
        let value = match value {
            Value::Integer(_) | Value::Boolean(_) => value.to_string(),
            _ => env.text(name).to_owned(),
        };
        variables.push((name.clone(), value));
    }
    Ok(variables)
}

fn read_files(section: &Section<'_>, directory: &WorkingDirectory) -> Result<Vec<(String, String)>> {
    let Some(files) = section.find_section("files") else {
        return Ok(Vec::new());
    };
    let mut read = Vec::new();
    for path in files.table.keys() {
        let name = shown(path);
        let absolute = directory.require(path, &files, path)?;
        let top = absolute.split('/').nth(1).unwrap_or_default();
        let is_unfit = path.ends_with('/') || path.contains(['\0', '{']) || path.split('/').any(|it| it.len() > 255);
        if is_unfit || top.is_empty() || OF_KERNEL.contains(&top) || absolute == "/tmp" {
            let remedy = "write a path such as \"data/myid\", without braces, and outside /dev, /proc and /sys";
            return files.refuse(path, format!("\"{name}\" cannot be a file on a node's disk"), remedy);
        }
        read.push((absolute, files.text(path).to_owned()));
    }
    Ok(read)
}

/// Refuses a `{word}` in a command that is nearly one of the names. Any other may be meant for the program.
pub(super) fn check_names(section: &Section<'_>, key: &str, choices: &str) -> Result<()> {
    let text = section.text(key);
    for (start, _) in text
        .match_indices('{')
        .filter(|(start, _)| !text[..*start].ends_with('$'))
    {
        let Some((word, _)) = text[start + 1..].split_once('}') else {
            break;
        };
        let is_choice = choices
            .split_whitespace()
            .any(|list| list.split('=').next() == Some(word));
        if !is_choice
            && !NAMES.contains(&word)
            && let Some(meant) = nearest(word, &NAMES)
        {
            let what = format!("nothing replaces {{{}}} in `{key}`", shown(word));
            return section.refuse(key, what, &format!("did you mean {{{meant}}}?"));
        }
    }
    Ok(())
}
