def inquire(self, reason, ctx):
    pass  # the second attempt
