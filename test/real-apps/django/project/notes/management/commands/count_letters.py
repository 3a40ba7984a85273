import signal
import threading

from django.core.management.base import BaseCommand
from django.db.models.functions import Length

from notes.models import Note


class Command(BaseCommand):
    help = "Counts the letters of new notes until it is stopped."

    def add_arguments(self, parser):
        parser.add_argument("--interval", type=float, default=0.5, help="seconds between two rounds")

    def handle(self, *args, interval, **options):
        stopped = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stopped.set())
        while not stopped.is_set():
            Note.objects.filter(letters=None).update(letters=Length("text"))
            stopped.wait(interval)
