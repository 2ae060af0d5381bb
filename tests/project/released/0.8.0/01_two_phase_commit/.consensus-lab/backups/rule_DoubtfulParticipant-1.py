def inquire(self, reason, ctx):
    pass  # 第一次尝试
