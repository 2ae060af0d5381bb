"""Problems that are made from real runs, for sheets and for "Practise" on the site. README.md says how to add one."""
