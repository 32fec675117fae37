//! The files through which a rescued log passes: `export` writes one, the leader copies it to another agent, and `import` reads it.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::time::Duration;

use baton_api::LogRequest;
use baton_plan::managed::RESCUE_FILE;

use crate::attempt::Assignment;

/// A leader that dies leaves its files behind.
const KEEP_TIMEOUT: Duration = Duration::from_secs(120);

/// The folder with the files. They have a database's rows, so only the agent's user can read them.
#[derive(Clone)]
pub(crate) struct RescueFiles(pub(crate) PathBuf);

impl RescueFiles {
    fn path(&self, number: u64) -> PathBuf {
        self.0.join(format!("log-{number}"))
    }

    fn create(&self, number: u64) -> io::Result<()> {
        let path = self.path(number);
        if !path.exists() {
            fs::create_dir_all(&self.0)?;
            File::options().write(true).create_new(true).mode(0o600).open(&path)?;
            tokio::spawn(async move {
                tokio::time::sleep(KEEP_TIMEOUT).await;
                _ = fs::remove_file(path);
            });
        }
        Ok(())
    }

    /// Replaces the number of a file in the variables of a query with its path.
    pub(crate) fn provide(&self, query: &mut Assignment) -> io::Result<()> {
        if let Some(value) = query.environment.get_mut(RESCUE_FILE)
            && let Ok(number) = value.parse()
        {
            self.create(number)?;
            *value = std::path::absolute(self.path(number))?.to_string_lossy().into_owned();
        }
        Ok(())
    }

    pub(crate) fn serve(
        &self,
        LogRequest { file, offset, data, most, remove, .. }: LogRequest,
    ) -> io::Result<Vec<u8>> {
        let mut piece = Vec::new();
        if remove {
            return fs::remove_file(self.path(file)).map(|()| piece);
        } else if offset == 0 && !data.is_empty() {
            // Only the first piece creates a file. After a restart of the agent, a later one would leave a hole.
            self.create(file)?;
        }
        let mut file = File::options().read(true).write(true).open(self.path(file))?;
        file.seek(SeekFrom::Start(offset))?;
        file.write_all(&data)?;
        file.take(most.into()).read_to_end(&mut piece)?;
        Ok(piece)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pieces_form_a_file_only_from_its_beginning() {
        let folder = tempfile::tempdir().unwrap();
        let files = RescueFiles(folder.path().join("queries"));
        let write = |offset, text: &str| {
            files.serve(LogRequest { offset, data: text.into(), ..LogRequest::default() })
        };
        let read = || files.serve(LogRequest { offset: 1, most: 9, ..LogRequest::default() });
        write(0, "ab").and(write(2, "cd")).unwrap();
        assert_eq!(read().unwrap(), b"bcd");
        files.serve(LogRequest { remove: true, ..LogRequest::default() }).unwrap();
        assert!(write(4, "ef").is_err() && read().is_err());
    }
}
