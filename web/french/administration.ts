/** The texts of `web/access` and `web/settings`. */
export const FRENCH_ADMINISTRATION: Readonly<Record<string, string>> = {
  Account: 'Compte',
  'Can only open the protected sites that you choose.':
    'Peut seulement ouvrir les sites protégés que vous choisissez.',
  'Site user': 'Utilisateur de sites',
  'Allowed sites': 'Sites autorisés',
  'Separated by spaces. Each is a host, optionally with a path.':
    'Séparés par des espaces. Chacun est un hôte, éventuellement suivi d’un chemin.',
  '{} is not a valid site.': '{} n’est pas un site valide.',
  'Email address': 'Adresse e-mail',
  "Optional. Protected sites receive it with the user's name.":
    'Facultative. Les sites protégés la reçoivent avec le nom de l’utilisateur.',
  'This is not a valid email address.': 'Cette adresse e-mail n’est pas valide.',
  'May add host access': 'Peut ajouter un accès au nœud',
  'All permissions of the user': 'Tous les droits de l’utilisateur',
  'Allow deploys that add access to the node. The token can then become root there.':
    'Autoriser les déploiements qui ajoutent un accès au nœud. Le jeton peut alors y devenir root.',
  'No limit': 'Sans limite',
  Used: 'Utilisé',
  'Allocated CPUs': 'CPU alloués',
  'Allocated memory': 'Mémoire allouée',
  'Disk on the fullest node': 'Disque du nœud le plus rempli',
  Restrictions: 'Restrictions',
  'Allowed repositories': 'Dépôts autorisés',
  'Allowed domains': 'Domaines autorisés',
  'Allowed nodes': 'Nœuds autorisés',
  'Allowed ports': 'Ports autorisés',
  'Images per node': 'Images par nœud',
  'Docker runtime': 'Runtime Docker',
  Default: 'Par défaut',
  'Enter a size such as 512M or 4G.': 'Saisissez une taille, comme 512M ou 4G.',
  'Enter a positive integer.': 'Saisissez un entier positif.',
  'Enter a number such as 2 or 0.5.': 'Saisissez un nombre, comme 2 ou 0.5.',
  'Enter a range such as 20000-20099.': 'Saisissez une plage, comme 20000-20099.',
  'Until revoked': 'Jusqu’à sa révocation',
  'Use at most {} characters.': 'Utilisez au plus {} caractères.',
  'Create a token': 'Créer un jeton',
  Create: 'Créer',
  'Anyone who has the token has the permissions of its user.':
    'Quiconque détient le jeton a les droits de son utilisateur.',
  Description: 'Description',
  'Select a user': 'Choisir un utilisateur',
  Validity: 'Validité',
  'Token for {}': 'Jeton de {}',
  'Copy the token now. It will not be shown again.': 'Copiez le jeton maintenant. Il ne sera plus affiché.',
  'Copy the token': 'Copier le jeton',
  Users: 'Utilisateurs',
  Tokens: 'Jetons',
  'The people and programs that can use this cluster.':
    'Les personnes et les programmes qui peuvent utiliser ce cluster.',
  'Your account. Only an admin can change it or create tokens.':
    'Votre compte. Seul un administrateur peut le modifier ou créer des jetons.',
  Permissions: 'Droits',
  'Token ID': 'Identifiant du jeton',
  'The node did not report your account.': 'Le nœud n’a pas indiqué votre compte.',
  'Can view apps, logs and nodes, but change nothing.':
    'Peut consulter les applications, les journaux et les nœuds, sans rien modifier.',
  'Can deploy, move, restore and destroy all apps.':
    'Peut déployer, déplacer, restaurer et supprimer toutes les applications.',
  'Can do everything, including managing users and cluster settings.':
    'Peut tout faire, y compris gérer les utilisateurs et les paramètres du cluster.',
  'Can see and manage only their own apps, within limits.':
    'Ne voit et ne gère que ses propres applications, dans la limite de ses quotas.',
  'Can read only the status and metrics, for monitoring tools.':
    'Ne peut lire que l’état et les métriques, pour les outils de supervision.',
  'Single sign-on is off.': 'L’authentification unique est désactivée.',
  'Let people sign in through an OpenID Connect provider, such as Keycloak, GitLab, Google or Microsoft Entra.':
    'Permettez la connexion par un fournisseur OpenID Connect, comme Keycloak, GitLab, Google ou Microsoft Entra.',
  'Set up single sign-on': 'Configurer l’authentification unique',
  'Each session is listed as a token, which you can revoke.':
    'Chaque session figure parmi les jetons, où vous pouvez la révoquer.',
  Token: 'Jeton',
  Created: 'Création',
  Expires: 'Expiration',
  'Can only deploy {}': 'Peut seulement déployer {}',
  'Filter tokens': 'Filtrer les jetons',
  'To create a token, add a user first.': 'Pour créer un jeton, ajoutez d’abord un utilisateur.',
  'Revoke {}': 'Révoquer {}',
  Revoke: 'Révoquer',
  'No tokens found.': 'Aucun jeton trouvé.',
  'A token lets a person sign in to the web UI, or a program call the API.':
    'Un jeton permet à une personne de se connecter à l’interface web, ou à un programme d’appeler l’API.',
  'All nodes reject this token immediately. You cannot undo this.':
    'Tous les nœuds refusent aussitôt ce jeton. Cette action est irréversible.',
  'You are using this token, so you will be signed out.':
    'Vous utilisez ce jeton : votre session sera fermée.',
  Unblock: 'Débloquer',
  Block: 'Bloquer',
  'The certificate and tokens of this user become valid again.':
    'Le certificat et les jetons de cet utilisateur redeviennent valides.',
  'All nodes reject the certificate and tokens of this user, and cancel their calls. Their apps keep running.':
    'Tous les nœuds refusent le certificat et les jetons de cet utilisateur et interrompent ses appels. Ses applications continuent de fonctionner.',
  'Removed the user {}.': 'L’utilisateur {} a été supprimé.',
  'Revokes all tokens of this user and rejects their certificate. Their apps keep running, and operators must manage them.':
    'Révoque tous les jetons de cet utilisateur et refuse son certificat. Ses applications continuent de fonctionner, et leur gestion revient aux opérateurs.',
  'This is your own account. You will need another admin to undo this change.':
    'Il s’agit de votre propre compte. Seul un autre administrateur pourra annuler ce changement.',
  'Saved the user {}.': 'L’utilisateur {} a été enregistré.',
  'Add a user': 'Ajouter un utilisateur',
  Add: 'Ajouter',
  'If the user has a certificate or uses single sign-on, use the same name.':
    'Si l’utilisateur a un certificat ou passe par l’authentification unique, reprenez le même nom.',
  'Use at most 63 letters, digits, ".", "_" and "-". Start and end with a letter or digit.':
    'Utilisez au plus 63 lettres, chiffres, « . », « _ » et « - ». Commencez et terminez par une lettre ou un chiffre.',
  'Separated by spaces. "covey:*" allows uploads. If empty, the tenant cannot deploy.':
    'Séparés par des espaces. « covey:* » autorise l’envoi de fichiers. Si le champ est vide, le locataire ne peut pas déployer.',
  'Separated by spaces. If empty, no domain is allowed.':
    'Séparés par des espaces. Si le champ est vide, aucun domaine n’est autorisé.',
  'Disk per node': 'Disque par nœud',
  'Write sizes with a unit, such as 512M or 4G. CPU and memory are totals for all apps.':
    'Indiquez l’unité des tailles, comme 512M ou 4G. Le CPU et la mémoire valent pour l’ensemble des applications.',
  'This user does not exist.': 'Cet utilisateur n’existe pas.',
  'Last changed by': 'Dernière modification par',
  Off: 'Désactivé',
  Blocked: 'Bloqué',
  Active: 'Actif',
  'Filter users': 'Filtrer les utilisateurs',
  'No user matches this filter.': 'Aucun utilisateur ne correspond à ce filtre.',
  'No users yet.': 'Aucun utilisateur pour l’instant.',
  Roles: 'Rôles',
  'An operator certificate whose name matches no user has the admin role.':
    'Un certificat d’opérateur dont le nom ne correspond à aucun utilisateur a le rôle d’administrateur.',
  'Base domain': 'Domaine de base',
  'A new app without a domain gets a subdomain of this one. Point a wildcard DNS record to the nodes.':
    'Une nouvelle application sans domaine en reçoit un sous-domaine. Faites pointer un enregistrement DNS générique vers les nœuds.',
  'ACME email': 'E-mail ACME',
  'The contact address for the certificate authority.':
    'L’adresse de contact pour l’autorité de certification.',
  'ACME server': 'Serveur ACME',
  'The URL of an ACME directory that replaces the public certificate authorities.':
    'L’URL d’un annuaire ACME qui remplace les autorités de certification publiques.',
  'ACME root CA': 'AC racine ACME',
  'The root certificate of a private ACME server, as PEM text.':
    'Le certificat racine d’un serveur ACME privé, au format PEM.',
  'Name servers': 'Serveurs de noms',
  'The DNS servers that must return the challenge of a wildcard certificate. Defaults to those of the zone.':
    'Les serveurs DNS qui doivent renvoyer le défi d’un certificat générique. Par défaut, ceux de la zone.',
  'SSH key': 'Clé SSH',
  'The private key for git repositories and SFTP backups. Only its public key is shown.':
    'La clé privée pour les dépôts git et les sauvegardes SFTP. Seule sa clé publique est affichée.',
  'Known hosts': 'Hôtes connus',
  'The host keys of git and SFTP servers, as ssh-keyscan prints them.':
    'Les clés d’hôte des serveurs git et SFTP, au format de ssh-keyscan.',
  'Trusted proxies': 'Proxys de confiance',
  'The networks of CDNs and load balancers whose X-Forwarded-For header is trusted.':
    'Les réseaux des CDN et des répartiteurs de charge dont l’en-tête X-Forwarded-For fait foi.',
  'PROXY protocol': 'Protocole PROXY',
  'The networks of load balancers that use the PROXY protocol on ports 80 and 443.':
    'Les réseaux des répartiteurs de charge qui utilisent le protocole PROXY sur les ports 80 et 443.',
  'Identity provider': 'Fournisseur d’identité',
  'The URL of the OpenID Connect provider. Setting it turns single sign-on on.':
    'L’URL du fournisseur OpenID Connect. La définir active l’authentification unique.',
  'Client ID': 'Identifiant client',
  'The ID under which covey is registered at the provider.':
    'L’identifiant sous lequel covey est enregistré chez le fournisseur.',
  'Client secret': 'Secret client',
  'The secret that the provider issued for this client.':
    'Le secret que le fournisseur a délivré pour ce client.',
  'Web UI addresses': 'Adresses de l’interface web',
  'Separated by commas. Register each at the provider as a redirect URI, followed by /signed-in.':
    'Séparées par des virgules. Déclarez chacune chez le fournisseur comme URI de redirection, suivie de /signed-in.',
  'Roles of groups': 'Rôles des groupes',
  'Maps groups to roles or to lists of sites, for people who have no covey user. The group "*" matches everyone.':
    'Attribue des rôles ou des listes de sites aux groupes, pour les personnes sans utilisateur covey. Le groupe « * » désigne tout le monde.',
  'Session lifetime': 'Durée des sessions',
  'The time after which a user has to sign in again, in minutes. At most 1440m.':
    'Le délai après lequel un utilisateur doit se reconnecter, en minutes. Au plus 1440m.',
  Scopes: 'Portées (scopes)',
  'The scopes to request, separated by spaces.': 'Les portées à demander, séparées par des espaces.',
  'User claim': 'Attribut de l’utilisateur',
  'The claim that contains the user name.': 'L’attribut (claim) qui contient le nom d’utilisateur.',
  'Groups claim': 'Attribut des groupes',
  'The claim that contains the groups.': 'L’attribut (claim) qui contient les groupes.',
  'User domain': 'Domaine des utilisateurs',
  'Accepts only names of the form NAME@DOMAIN, and removes the domain.':
    'N’accepte que les noms de la forme NOM@DOMAINE, et en retire le domaine.',
  'Unverified email addresses': 'Adresses e-mail non vérifiées',
  'If "true", accepts addresses that the provider has not verified.':
    'Avec « true », accepte les adresses que le fournisseur n’a pas vérifiées.',
  'Provider CA': 'AC du fournisseur',
  'The root certificate of a provider with a private CA, as PEM text.':
    'Le certificat racine d’un fournisseur qui utilise une AC privée, au format PEM.',
  'Domains and certificates': 'Domaines et certificats',
  'Private repositories': 'Dépôts privés',
  'Registry logins': 'Identifiants de registres',
  'Load balancers': 'Répartiteurs de charge',
  Notifications: 'Notifications',
  'Other settings': 'Autres paramètres',
  'The cluster has no logins for private images.':
    'Le cluster n’a pas d’identifiants pour les images privées.',
  'Filter settings': 'Filtrer les paramètres',
  'No setting matches this filter.': 'Aucun paramètre ne correspond à ce filtre.',
  'Other settings belong in /etc/covey/covey.yml on each node.':
    'Les autres paramètres se trouvent dans /etc/covey/covey.yml sur chaque nœud.',
  'Add a registry': 'Ajouter un registre',
  'Default: {}': 'Par défaut : {}',
  Encrypted: 'Chiffré',
  'Copy {}': 'Copier {}',
  Replace: 'Remplacer',
  Reset: 'Réinitialiser',
  Receiver: 'Canal',
  Delivered: 'Remis',
  'Get a message by email, Slack, Matrix, ntfy or webhook if a node is lost or a deploy fails.':
    'Recevez un message par e-mail, Slack, Matrix, ntfy ou webhook si un nœud est perdu ou si un déploiement échoue.',
  'Add a receiver': 'Ajouter un canal',
  'No notifications are set up.': 'Aucune notification n’est configurée.',
  Receivers: 'Canaux',
  'Send a test message': 'Envoyer un message de test',
  Send: 'Envoyer',
  'Each selected node sends one message to every receiver.':
    'Chaque nœud choisi envoie un message sur chaque canal.',
  'Extended by {} on {}': 'Complété par {} sur {}',
  'Overridden by {} on {}': 'Remplacé par {} sur {}',
  General: 'Général',
  'DNS and floating IP': 'DNS et IP flottante',
  'Cluster settings apply on every node without a restart.':
    'Les paramètres du cluster s’appliquent à tous les nœuds sans redémarrage.',
  'Only an admin can change the cluster settings.':
    'Seul un administrateur peut modifier les paramètres du cluster.',
  'The settings are not confirmed on {}.': 'Les paramètres ne sont pas confirmés sur {}.',
  Email: 'E-mail',
  'Access token': 'Jeton d’accès',
  'Signing key (optional)': 'Clé de signature (facultative)',
  'A receiver with this name already exists.': 'Un canal porte déjà ce nom.',
  'Use at most 40 lower-case letters, digits and "-".':
    'Utilisez au plus 40 lettres minuscules, chiffres et « - ».',
  'covey encrypts these fields, and shows only the host afterwards.':
    'covey chiffre ces champs et n’affiche ensuite que l’hôte.',
  URL: 'URL',
  'Enter a URL such as {}': 'Saisissez une URL comme {}',
  Sender: 'Expéditeur',
  Recipients: 'Destinataires',
  'Leave this empty if the server needs no login.':
    'Laissez ce champ vide si le serveur ne demande pas d’identifiant.',
  Events: 'Événements',
  'Kinds of events or their prefixes, separated by commas. Add app.deployed to include deploys.':
    'Types d’événements ou leurs préfixes, séparés par des virgules. Ajoutez app.deployed pour inclure les déploiements.',
  'Enter a host name with an optional port, such as ghcr.io.':
    'Saisissez un nom d’hôte, avec ou sans port, comme ghcr.io.',
  'The name cannot contain spaces or colons.': 'Le nom ne peut contenir ni espace ni deux-points.',
  'The nodes use this login to pull private images. It replaces an earlier login for the same registry.':
    'Les nœuds utilisent ces identifiants pour télécharger les images privées. Ils remplacent les précédents pour le même registre.',
  Registry: 'Registre',
  'Password or token': 'Mot de passe ou jeton',
  'Enter a value. To remove a setting, reset it.':
    'Saisissez une valeur. Pour retirer un paramètre, réinitialisez-le.',
  Unchanged: 'Inchangé',
  'Deletes this secret from the cluster. You cannot undo this.':
    'Supprime ce secret du cluster. Cette action est irréversible.',
  'Removes the value from the cluster, so that the default applies.':
    'Retire la valeur du cluster : la valeur par défaut s’applique.',
  'Saved. Nodes up to date: {} of {}.': 'Enregistré. Nœuds à jour : {} sur {}.',
  Serving: 'En service',
  Recovering: 'En rétablissement',
  Uncertain: 'Incertain',
  'Not serving': 'Hors service',
  'Public addresses': 'Adresses publiques',
  'Managed DNS': 'DNS géré',
  'covey keeps your DNS records pointed at the nodes that can serve requests.':
    'covey fait pointer vos enregistrements DNS vers les nœuds capables de répondre aux requêtes.',
  'Floating IP': 'IP flottante',
  'One address that moves to another node if its node is lost.':
    'Une adresse qui passe à un autre nœud si le sien est perdu.',
  'covey manages no DNS zone.': 'covey ne gère aucune zone DNS.',
  Provider: 'Fournisseur',
  'Managed names': 'Noms gérés',
  'None. The zone is used only for certificates.': 'Aucun. La zone ne sert qu’aux certificats.',
  'Published addresses': 'Adresses publiées',
  'Last error': 'Dernière erreur',
  'The cluster has no floating IP.': 'Le cluster n’a pas d’IP flottante.',
  'Standby nodes': 'Nœuds de secours',
  'Network interface': 'Interface réseau',
  Hook: 'Script (hook)',
};
