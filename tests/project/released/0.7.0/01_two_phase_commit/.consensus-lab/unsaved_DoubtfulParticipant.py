def inquire(self, reason, ctx):
    pass  # 还没写完
