import { render } from 'preact';
import { isServedByNode, isSignedIn, storeKeyFromUrl } from './api.ts';
import { language } from './i18n.ts';
import { OpenSite } from './shell/open-site.tsx';
import { applyTheme } from './shell/preferences.tsx';
import { Shell } from './shell/shell.tsx';
import { SignIn, SignInCallback } from './shell/sign-in.tsx';

storeKeyFromUrl();
applyTheme();
document.documentElement.lang = language;
if (isServedByNode && location.pathname === '/signed-in') render(<SignInCallback />, document.body);
else if (!isSignedIn()) render(<SignIn />, document.body);
else if (location.hash.startsWith('#/site/')) render(<OpenSite />, document.body);
else render(<Shell />, document.body);
