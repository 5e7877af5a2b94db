"""Superset's configuration for the test."""

import os

SECRET_KEY = os.environ["SUPERSET_SECRET_KEY"]
WTF_CSRF_ENABLED = False
RATELIMIT_ENABLED = False

# Superset's telemetry is an image that is built into its pages. This policy stops the browser from loading it.
TALISMAN_CONFIG = {
    "content_security_policy": {"default-src": ["'self'", "'unsafe-inline'", "'unsafe-eval'", "blob:", "data:"]},
    "force_https": False,
    "session_cookie_secure": False,
}
