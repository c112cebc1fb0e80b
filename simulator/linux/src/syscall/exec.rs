//! `execve`. Linux loads the program. Its path, a script's first line, and all that it finds on its stack are ours.

use super::arguments::{Flags, Ptr, Text};
use super::caller::Caller;
use super::{loader, memory_limits};
use crate::abi::PAGE_BYTES;
use crate::fd::table::Fd;
use crate::fs::address_space::list_mappings;
use crate::fs::regular::Content;
use crate::fs::{Found, Node};
use crate::limits;
use crate::loops::Looping;
use crate::outcome::{Outcome, SyscallError, decode_answer, fail, lose_control, refuse, require};
use crate::process::Program;
use squall_base::spelling;

use crate::rdrand;
use crate::timer::Timers;
use rustix::io::Errno;
use squall_tracer::{Call, PROCESSOR_VECTOR};
use std::rc::Rc;

/// How much of a file Linux reads to learn its format.
const HEADER_BYTES: usize = 256;
/// How often the interpreter of a script may be a script again.
const SCRIPTS_MAX: usize = 5;
/// The limits of one argument or variable, and of all together.
const WORD_BYTES_MAX: usize = 128 << 10;
const WORDS_BYTES_MAX: usize = 2 << 20;
const NAME_BYTES_MAX: usize = 15;
/// The entries of the auxiliary vector with which Linux 6.3 and later describe `rseq`.
const AT_RSEQ: [u64; 2] = [27, 28];
/// Those with an address that Linux has chosen.
const AT_ADDRESSES: [u64; 5] = [
    libc::AT_PHDR,
    libc::AT_BASE,
    libc::AT_ENTRY,
    libc::AT_EXECFN,
    libc::AT_SYSINFO_EHDR,
];

type Words = Vec<Vec<u8>>;

pub(super) fn execve(caller: &mut Caller<'_>, path: Text, arguments: Ptr<u64>, environment: Ptr<u64>) -> Outcome {
    execveat(caller, Fd::CWD, path, arguments, environment, Flags(0))
}

pub(super) fn execveat(
    caller: &mut Caller<'_>,
    base: Fd,
    path: Text,
    arguments: Ptr<u64>,
    environment: Ptr<u64>,
    flags: Flags<{ libc::AT_EMPTY_PATH | libc::AT_SYMLINK_NOFOLLOW }>,
) -> Outcome {
    let found = caller.find(base, path, flags.0)?;
    let mut name = caller.load_text(path)?;
    // execveat(2): a script that is found by a descriptor gets a name below `/dev/fd`.
    if base != Fd::CWD && !name.starts_with('/') {
        name = format!("/dev/fd/{}/{name}", base.0).trim_end_matches('/').to_owned();
    }
    let program = Program {
        arguments: load_words(caller, arguments)?,
        environment: load_words(caller, environment)?,
        ..Program::default()
    };
    let program = find_executable(caller, found, name.clone(), program)?;
    let content = program.content.clone().expect("it has been found");
    let (executable, real_loader) = loader::locate(caller, &content, &name)?;
    let real_path = spelling::to_bytes(&executable.path);

    // Linux gives a new program the first thread of its process, so that one makes the real call.
    let leader = caller.process().leader;
    let own = caller.id;
    let had_others = caller.end_other_threads()?;
    if let Some(real_loader) = &real_loader {
        loader::open_loader(caller, real_loader)?;
    }
    let real = caller.put_in_scratch(&[&real_path[..], b"\0"].concat())?;
    // With the program's own words, Linux makes the stack large enough for them.
    let call = Call::new(libc::SYS_execve, &[real, arguments.0, environment.0]);
    // The tracer must map a page of its own into the new program, whatever the limits are.
    memory_limits::lift(caller)?;
    if let Err(errno) = decode_answer(caller.thread().tracee.exec(call).map_err(lose_control)?) {
        memory_limits::restore(caller)?;
        let error = std::io::Error::from(errno);
        if let Some(advice) = limits::explain(&error) {
            return Err(limits::exceed(advice).into());
        }
        // A failed `execve` leaves the process as it was, but the other threads are gone by now.
        if had_others {
            return refuse(format!(
                "Linux cannot start {name}: {error}. Check that it runs outside the simulation"
            ));
        }
        return loader::explain(caller, &content, &name, errno);
    }
    build_stack(caller, &program, &name, real_path.len())?;
    begin_program(caller, program, &name);
    memory_limits::restore(caller)?;
    memory_limits::check_new_program(caller);
    // The thread that has the turn goes straight on in the new program, unless that thread is gone.
    if own == leader {
        return Err(SyscallError::RegistersReplaced);
    }
    caller.go_on_as_leader()
}

fn load_words(caller: &Caller<'_>, list: Ptr<u64>) -> Outcome<Words> {
    let mut words = Words::new();
    let mut bytes = 0;
    // execve(2): on Linux, a null list is an empty one.
    while !list.is_null()
        && let address @ 1.. = caller.load(list.at(words.len()))?
    {
        let word = caller.load_string(Text(address), WORD_BYTES_MAX, Errno::TOOBIG)?;
        bytes += word.len() + 1 + size_of::<u64>();
        require(bytes <= WORDS_BYTES_MAX, Errno::TOOBIG)?;
        words.push(word);
    }
    Ok(words)
}

/// Follows the first lines of scripts to the executable that Linux must load, and completes `program` with that.
fn find_executable(
    caller: &mut Caller<'_>,
    mut found: Found,
    mut name: String,
    mut program: Program,
) -> Outcome<Program> {
    // Since 5.18, Linux gives a program without arguments an empty one, so that `argv[0]` is never null.
    if program.arguments.is_empty() {
        program.arguments.push(Vec::new());
    }
    for _ in 0..=SCRIPTS_MAX {
        let status = caller.vfs().find_status(&found.node);
        let content = match found.node {
            Node::File(content) if status.is(libc::S_IFREG) && status.allows(libc::X_OK) => content,
            // execveat(2): a link with `AT_SYMLINK_NOFOLLOW` gives `ELOOP`. Whatever else is no executable file gives
            // `EACCES`.
            Node::Link(_) => return fail(Errno::LOOP),
            _ => return fail(Errno::ACCESS),
        };
        let header = caller.vfs().read_content(&content, 0, HEADER_BYTES)?;
        // The saved seeds of other nodes than those of jobs rely on what those can see.
        if matches!(content, Content::Real(_)) && caller.process().job.is_some() && caller.process().root.is_none() {
            caller.files().real.reveal(&found.path);
        }
        let Some(line) = header.strip_prefix(b"#!") else {
            check_elf(&header)?;
            program.path = match &content {
                Content::Real(real) => real.real_path.clone(),
                _ => found.path,
            };
            program.content = Some(content);
            return Ok(program);
        };
        let line = spelling::to_text(line);
        let line = line.split('\n').next().unwrap_or_default().trim_matches([' ', '\t']);
        // All that follows the interpreter is one argument.
        let (interpreter, argument) = line.split_once([' ', '\t']).unwrap_or((line, ""));
        require(!interpreter.is_empty(), Errno::NOEXEC)?;
        // Installers write the real path of their interpreter into scripts.
        let fixed = caller.files().real.mounts.unalias(interpreter);
        let fixed = fixed.filter(|_| caller.process().root.is_none());
        let interpreter = fixed.as_deref().unwrap_or(interpreter);
        // execve(2): the interpreter gets its optional argument and the script's path in place of `argv[0]`.
        let words = [interpreter, argument.trim_start_matches([' ', '\t']), &name];
        let words = words.into_iter().filter(|word| !word.is_empty());
        program.arguments.splice(..1, words.map(spelling::to_bytes));
        let place = caller.place_of(Fd::CWD, interpreter)?;
        let looked_up = caller.look_up(&place, true);
        // Outside an image, the reader of system files has found this mistake already.
        if matches!(looked_up, Err(SyscallError::Failed(Errno::NOENT))) && caller.process().root.is_some() {
            let why = format!("its interpreter {interpreter:?} is not in the image");
            loader::refuse_command(caller, &name, &why)?;
        }
        found = looked_up?;
        name = interpreter.to_owned();
    }
    fail(Errno::LOOP)
}

fn check_elf(header: &[u8]) -> Outcome<()> {
    require(
        header.starts_with(b"\x7fELF") && header.len() >= size_of::<libc::Elf64_Ehdr>(),
        Errno::NOEXEC,
    )?;
    if header[libc::EI_CLASS] != libc::ELFCLASS64 || header[18..20] != libc::EM_X86_64.to_le_bytes() {
        return refuse("only programs for x86-64 can be simulated. Take a build for that");
    }
    Ok(())
}

/// Writes the new program's stack again: see the System V ABI for x86-64, "Initial Stack and Register State".
///
/// Linux has put the real path at its top, whose length would move all other addresses, and real IDs and random bytes
/// below. A script has other arguments than were given, too.
fn build_stack(caller: &mut Caller<'_>, program: &Program, name: &str, real_path_len: usize) -> Outcome<()> {
    let vector = std::fs::read(format!("/proc/{}/auxv", caller.thread().tracee.id())).map_err(lose_control)?;
    let (entries, _) = vector.as_chunks::<16>();
    let mut vector: Vec<[u64; 2]> = entries.iter().copied().map(bytemuck::cast).collect();
    for [key, value] in &mut vector {
        if AT_ADDRESSES.contains(key) {
            *value = caller.thread().tracee.find_moved(*value);
        }
    }
    let path_at = vector
        .iter()
        .find(|[key, _]| *key == libc::AT_EXECFN)
        .map_or(0, |[_, value]| *value);
    let top = (path_at + real_path_len as u64).next_multiple_of(PAGE_BYTES);

    caller.fix_processor();
    // Older kernels lack some of these entries, which would move the stack. So all are removed first.
    let is_of_processor = |key: &u64| PROCESSOR_VECTOR.iter().any(|[fixed, _]| fixed == key);
    vector.retain(|[key, _]| !is_of_processor(key) && !AT_RSEQ.contains(key));
    vector.splice(..0, PROCESSOR_VECTOR);

    // getauxval(3): `AT_RANDOM` points to 16 random bytes, from which the C library makes its stack canary.
    let mut strings = caller.draw_bytes(16);
    let platform_at = strings.len();
    strings.extend(b"x86_64\0");
    let mut offsets = Vec::new();
    for word in program.arguments.iter().chain(&program.environment) {
        offsets.push(strings.len());
        strings.extend(word);
        strings.push(0);
    }
    let name_at = strings.len();
    strings.extend(spelling::to_bytes(name));
    // Each name gets the same room, and zeros after that.
    strings.resize(name_at + libc::PATH_MAX as usize + 8, 0);
    let start = top - strings.len() as u64;

    let credentials = &caller.process().credentials;
    for [key, value] in &mut vector {
        match *key {
            libc::AT_RANDOM => *value = start,
            libc::AT_PLATFORM => *value = start + platform_at as u64,
            libc::AT_EXECFN => *value = start + name_at as u64,
            libc::AT_UID => *value = credentials.user.real.into(),
            libc::AT_EUID => *value = credentials.user.effective.into(),
            libc::AT_GID => *value = credentials.group.real.into(),
            libc::AT_EGID => *value = credentials.group.effective.into(),
            _ => {}
        }
    }
    let (arguments, environment) = offsets.split_at(program.arguments.len());
    let mut words = vec![arguments.len() as u64];
    for list in [arguments, environment] {
        words.extend(list.iter().map(|offset| start + *offset as u64));
        words.push(0);
    }
    words.extend(vector.as_flattened());
    // The ABI demands that the stack pointer is a multiple of 16 at the start.
    let bottom = (start - size_of_val(&words[..]) as u64) & !0xf;
    let mut stack: Vec<u8> = bytemuck::cast_slice(&words).to_vec();
    stack.resize((start - bottom) as usize, 0);
    stack.extend(strings);
    caller.memory().write(bottom, &stack).map_err(lose_control)?;
    caller.thread().tracee.set_stack_pointer(bottom);
    Ok(())
}

/// Does what execve(2) says of the attributes of a process.
fn begin_program(caller: &mut Caller<'_>, program: Program, name: &str) {
    for fd in caller.process().descriptors.list_closing_on_exec() {
        caller.close(fd);
    }
    let pid = caller.pid;
    caller.files().aio.remove_all(pid);
    let space = caller.processes_mut().make_address_space(None);
    let process = caller.process();
    process.space = space;
    process.program = Rc::new(program);
    process.has_executed = true;
    // execve(2): handlers go back to the default, but ignored signals stay ignored.
    process.actions.reset();
    let name = name.rsplit('/').next().unwrap_or_default();
    let thread = caller.thread();
    thread.name = name[..name.floor_char_boundary(NAME_BYTES_MAX)].to_owned();
    // Both addresses were in the old program's memory.
    thread.exit_word = 0;
    thread.robust_list = 0;
    thread.looping = Looping::default();
    thread.stack_searches = 0;
    thread.progress = crate::thread::Progress::default();
    // Linux has read the dynamic loader by itself.
    for mapping in list_mappings(&thread.tracee) {
        if mapping.is_code_of_file() {
            let memory = caller.thread().tracee.memory();
            rdrand::replace_in(memory, &mapping.path, &mapping.addresses, mapping.offset);
        }
        if mapping.path.starts_with('/') && !mapping.path.starts_with("/memfd:") {
            caller.vfs().note_real_file(&mapping.path);
        }
    }
    // execve(2): the timers of `timer_create` end. Those of `alarm` and `setitimer` go on.
    let timers = &mut caller.timers().signalling;
    timers.retain(|(owner, id), _| *owner != pid || *id <= Timers::ALARM);
    caller.release_vfork_parent();
}
