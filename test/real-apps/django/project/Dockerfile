FROM python:3-covey-lab
ENV DJANGO_SETTINGS_MODULE=config.settings PYTHONPATH=/app PYTHONUNBUFFERED=1
WORKDIR /app
COPY config config
COPY notes notes
USER 1000
EXPOSE 8000
CMD ["gunicorn", "--bind", "0.0.0.0:8000", "--workers", "2", "config.wsgi"]
