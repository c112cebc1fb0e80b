//! Names the file of each image, and the commands that save them.

use super::names::Names;
use super::project::{Project, Service};
use squall_base::{plain, shell};

/// The images to save, each with its file.
#[derive(Default)]
pub(super) struct Archives {
    images: Vec<(String, String)>,
    names: Names,
    is_any_built: bool,
    is_any_pulled: bool,
}

impl Archives {
    /// Returns the file for the image of a service.
    pub(super) fn add(&mut self, service: &Service, project: &Project) -> Result<String, String> {
        let mut image = service
            .text("image")
            .unwrap_or_else(|| format!("{}-{}", project.name, service.name));
        let is_plain = image
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || b"-_./:@[]".contains(&it));
        if !is_plain || image.is_empty() || image.starts_with('-') {
            let [name, image] = [&service.name, &image].map(|text| plain::line(text));
            return Err(format!(
                "\"{image}\" cannot be the image of the service \"{name}\": give it a valid `image`"
            ));
        }
        let is_built = service.keys.contains_key("build");
        self.is_any_built |= is_built;
        self.is_any_pulled |= !is_built;
        let last = image.rsplit('/').next().unwrap_or_default().to_owned();
        // Without a tag, `docker save` writes all tags of an image.
        if !last.contains(':') {
            image += ":latest";
        }
        if let Some((_, archive)) = self.images.iter().find(|(known, _)| *known == image) {
            return Ok(archive.clone());
        }
        let archive = self.names.claim(last.split('@').next().unwrap_or_default()) + ".tar";
        self.images.push((image, archive.clone()));
        Ok(archive)
    }

    pub(super) fn list_commands(&self, folder: &str) -> Vec<String> {
        let mut commands = Vec::new();
        commands.extend(
            self.is_any_pulled
                .then(|| "docker compose pull --ignore-buildable".to_owned()),
        );
        commands.extend(self.is_any_built.then(|| "docker compose build".to_owned()));
        for (image, archive) in &self.images {
            commands.push(format!(
                "docker save -o {folder}/{archive} {}",
                shell::quote_argument(image)
            ));
        }
        commands
    }
}
