export const FRENCH_CATALOG: Readonly<Record<string, string>> = {
  Catalog: 'Catalogue',
  'Cannot read the catalog {}.': 'Impossible de lire le catalogue {}.',
  'Search the templates': 'Chercher un modèle',
  Categories: 'Catégories',
  'All catalogs are turned off.': 'Tous les catalogues sont désactivés.',
  'No template matches.': 'Aucun modèle ne correspond.',
  Catalogs: 'Catalogues',
  'The git repository with these templates, or "off".': 'Le dépôt git de ces modèles, ou « off ».',
  'Show more templates': 'Afficher plus de modèles',
  'Host access': 'Accès à l’hôte',
  'Invalid template': 'Modèle invalide',
  'With access to its node, the app could take over the whole cluster.':
    'Avec un accès à son nœud, l’application pourrait prendre le contrôle de tout le cluster.',
  'I trust this template, and allow this access': 'Je fais confiance à ce modèle et j’autorise cet accès',
  Template: 'Modèle',
  'License of the template': 'Licence du modèle',
  Website: 'Site web',
  'To read the generated login, run these commands, or their last part in the Terminal tab:':
    'Pour lire les identifiants générés, lancez ces commandes, ou leur dernière partie dans l’onglet Terminal :',
  'Name of the app: {}': 'Nom de l’application : {}',
  Review: 'Vérifier',
  Install: 'Installer',
  'Anyone can look up these default passwords.': 'Ces mots de passe par défaut sont publics.',
  'Replace them': 'Les remplacer',
  'Rehearse the upgrade': 'Répéter la mise à niveau',
  'The template has changed': 'Le modèle a changé',
  'Address and login': 'Adresse et identifiants',
  'Keep the app private until I have set it up':
    'Garder l’application privée jusqu’à la fin de sa configuration',
  'Many apps make their first visitor the administrator.':
    'Beaucoup d’applications font de leur premier visiteur l’administrateur.',
  'Its published ports stay closed. An app may not start if it calls its own domain via another node, a proxy or a NAT.':
    'Ses ports publiés restent fermés. Une application peut ne pas démarrer si elle appelle son propre domaine via un autre nœud, un proxy ou un NAT.',
  'The app is private. Finish its setup, then open it to everyone.':
    'L’application est privée. Terminez sa configuration, puis ouvrez-la à tous.',
  'At each site, your browser first asks for the user name covey-login and the password.':
    'Sur chaque site, votre navigateur demande d’abord le nom d’utilisateur covey-login et le mot de passe.',
  'At each site, your browser first asks for a login. Create a password, or use the user name covey-login with your covey token.':
    'Sur chaque site, votre navigateur demande d’abord des identifiants. Créez un mot de passe, ou utilisez le nom d’utilisateur covey-login avec votre jeton covey.',
  'The protection also blocks mobile apps, webhooks, and calls from the app to its own domains via another node, a proxy or a NAT.':
    'La protection bloque aussi les applications mobiles, les webhooks et les appels de l’application à ses propres domaines via un autre nœud, un proxy ou un NAT.',
  'While the app is private, a page on one of its hosts can call another one only with cookies (CORS).':
    'Tant que l’application est privée, une page de l’un de ses hôtes ne peut en appeler un autre qu’avec des cookies (CORS).',
  'Create a password': 'Créer un mot de passe',
  'Open to everyone': 'Ouvrir à tous',
  'Deploy the upgrade': 'Déployer la mise à niveau',
};
