"""What a server tells its operator: four-letter words, the admin server and metrics.

Begin with `four_letter`. `admin` and `prometheus` answer over HTTP.
"""
