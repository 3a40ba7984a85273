from django.db import models


class Note(models.Model):
    text = models.TextField()
    # The worker fills this in.
    letters = models.IntegerField(null=True)
