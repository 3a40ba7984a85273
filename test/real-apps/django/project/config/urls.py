from django.contrib.auth.views import LoginView
from django.urls import path

from notes.views import notes

urlpatterns = [path("", notes), path("accounts/login/", LoginView.as_view(next_page="/"))]
