"""What a server tells its operator: four-letter words, the admin server and metrics."""
