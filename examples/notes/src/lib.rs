//! A server that keeps notes. `KEY=TEXT` sets one, `KEY` asks for it, and the answer to both is the note.

use std::collections::BTreeMap;
use std::{io, sync::Arc};
use tokio::fs::{self, File};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;

type Notes = Mutex<(BTreeMap<String, String>, File)>;

/// Serves the notes in the working directory.
pub async fn serve(address: &str) -> io::Result<()> {
    let file = File::options().create(true).append(true).open("notes.txt").await?;
    let saved = fs::read_to_string("notes.txt").await?;
    let saved = saved.lines().filter_map(|line| line.split_once('='));
    let notes = saved.map(|(key, text)| (key.to_owned(), text.to_owned())).collect();
    let notes = Arc::new(Mutex::new((notes, file)));
    let port = TcpListener::bind(address).await?;
    loop {
        tokio::spawn(answer(port.accept().await?.0, Arc::clone(&notes)));
    }
}

async fn answer(stream: TcpStream, notes: Arc<Notes>) -> io::Result<()> {
    let mut lines = BufReader::new(stream).lines();
    while let Some(line) = lines.next_line().await? {
        let (notes, file) = &mut *notes.lock().await;
        let mut key = line.as_str();
        if let Some((name, text)) = line.split_once('=') {
            file.write_all(format!("{line}\n").as_bytes()).await?;
            file.flush().await?;
            notes.insert(name.to_owned(), text.to_owned());
            key = name;
        }
        let note = format!("{}\n", notes.get(key).map_or("", String::as_str));
        lines.get_mut().write_all(note.as_bytes()).await?;
    }
    Ok(())
}
