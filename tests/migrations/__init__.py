"""What earlier releases stored still opens, and their runs continue. Never change the stored files."""
