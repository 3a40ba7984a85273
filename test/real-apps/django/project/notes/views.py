from django.contrib.auth.decorators import login_required
from django.http import HttpResponse, JsonResponse

from .models import Note


@login_required
def notes(request):
    if request.method == "POST":
        Note.objects.create(text=request.POST["text"])
        return HttpResponse(status=201)
    return JsonResponse({"notes": list(Note.objects.values())})
