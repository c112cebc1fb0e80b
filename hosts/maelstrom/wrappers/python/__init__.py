"""The wrapper that runs an ordinary Python node deterministically. It starts in `bootstrap`, and then `server`."""
