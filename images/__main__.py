"""``python -m images``."""

from messaging.images.cli import main

if __name__ == "__main__":
    main()
