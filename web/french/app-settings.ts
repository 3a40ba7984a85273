/** The texts of `web/app-settings`. */
export const FRENCH_APP_SETTINGS: Readonly<Record<string, string>> = {
  'The compose file defines the domains and variables of this app.':
    'Le fichier compose définit les domaines et les variables de cette application.',
  Adopt: 'Adopter',
  'The app was not created with `covey up`. They can be changed here once the app is adopted.':
    'L’application n’a pas été créée avec `covey up`. Ils seront modifiables ici après son adoption.',
  'The app keeps its name, nodes and commit. It is stopped while its unreplicated data is copied to replicated volumes. A rollback undoes the conversion.':
    'L’application conserve son nom, ses nœuds et son commit. Elle est arrêtée pendant la copie de ses données non répliquées vers des volumes répliqués. Un retour en arrière annule la conversion.',
  'Store writable host directories in replicated volumes':
    'Stocker les répertoires modifiables de l’hôte dans des volumes répliqués',
  'Edit the compose file': 'Modifier le fichier compose',
  'In the source: {}': 'Dans la source : {}',
  'Deployed: {}': 'Déployé : {}',
  'Replace the compose file': 'Remplacer le fichier compose',
  'Tenants cannot read the files of a release.':
    'Les locataires ne peuvent pas lire les fichiers d’une version.',
  'This file replaces all uploaded files. The app keeps its domains and variables.':
    'Ce fichier remplace tous les fichiers envoyés. L’application conserve ses domaines et ses variables.',
  'The app was deployed while you were editing. This file may undo those changes.':
    'L’application a été déployée pendant votre saisie. Ce fichier peut annuler ces modifications.',
  'Copy: {}': 'Copier : {}',
  'Danger zone': 'Zone de danger',
  Rename: 'Renommer',
  'Destroy the app': 'Détruire l’application',
  'Restarts the app under a new name. It keeps its data, domains and history.':
    'Redémarre l’application sous un nouveau nom. Elle conserve ses données, ses domaines et son historique.',
  'New name': 'Nouveau nom',
  'Also rename the domain {}': 'Renommer aussi le domaine {}',
  'Failover becomes automatic when the cluster has three nodes, of which one can be a witness.':
    'Le basculement devient automatique dès que le cluster compte trois nœuds, dont l’un peut être un témoin.',
  'Failover becomes automatic when you give the app a replica.':
    'Le basculement devient automatique dès que l’application a une réplique.',
  'Failover cannot be automatic while a volume has the label `covey.replicate: "off"`.':
    'Le basculement ne peut pas être automatique tant qu’un volume porte le label `covey.replicate: "off"`.',
  'Failover becomes automatic when the import has finished.':
    'Le basculement devient automatique à la fin de l’import.',
  'Durable writes': 'Écritures durables',
  'Writes wait for the replica, and are rejected without it.':
    'Les écritures attendent la réplique, et sont refusées sans elle.',
  'Writes wait for the replica while it is available.':
    'Les écritures attendent la réplique tant qu’elle est disponible.',
  'Durable writes do not cover background jobs, WebSockets, TCP ports, data in memory, or writes after the start of a response.':
    'Les écritures durables ne couvrent ni les tâches de fond, ni les WebSockets, ni les ports TCP, ni les données en mémoire, ni les écritures après le début d’une réponse.',
  'A failover loses the writes since the last replication.':
    'Un basculement perd les écritures depuis la dernière réplication.',
  'With automatic failover, the app pauses while its master reaches neither its replica nor a majority of the nodes.':
    'Avec le basculement automatique, l’application se met en pause tant que son maître ne peut joindre ni sa réplique ni la majorité des nœuds.',
  'If the master is lost, the app is down until you fail over.':
    'Si le maître est perdu, l’application reste indisponible jusqu’à ce que vous la basculiez.',
  'The replica starts the app {} after the master is lost.':
    'La réplique démarre l’application {} après la perte du maître.',
  Configure: 'Configurer',
  'Each new commit of the branch is deployed.': 'Chaque nouveau commit de la branche est déployé.',
  'New commits are deployed only on request.': 'Les nouveaux commits ne sont déployés que sur demande.',
  'Deploys run as': 'Déploiements au nom de',
  'Blocked hours': 'Heures bloquées',
  'Lifetime of merge request previews': 'Durée des prévisualisations de demandes de fusion',
  'Add this webhook to the git server. The secret is shown only once.':
    'Ajoutez ce webhook au serveur git. Le secret n’est affiché qu’une fois.',
  'Webhook URL': 'URL du webhook',
  'Webhook secret': 'Secret du webhook',
  'covey polls the git server every five minutes. With a webhook, it deploys right after each push.':
    'covey interroge le serveur git toutes les cinq minutes. Avec un webhook, il déploie aussitôt après chaque push.',
  'Create a webhook, and revoke any previous one': 'Créer un webhook et révoquer le précédent',
  'Optional. Deploys are postponed during these hours ({}).':
    'Facultatif. Les déploiements sont reportés pendant ces heures ({}).',
  'Optional. Each merge request that the webhook reports gets a preview with a copy of the data.':
    'Facultatif. Chaque demande de fusion signalée par le webhook reçoit une prévisualisation avec une copie des données.',
  'Update the images': 'Mettre à jour les images',
  'Image updates': 'Mises à jour des images',
  'Check for updates': 'Rechercher des mises à jour',
  'No newer image is known. covey checks each image at most every four hours.':
    'Aucune image plus récente n’est connue. covey vérifie chaque image au plus toutes les quatre heures.',
  'Update available': 'Mise à jour disponible',
  'Newer tags': 'Tags plus récents',
  Patch: 'Correctif',
  'Minor version': 'Version mineure',
  'Major version': 'Version majeure',
  'This is a base image. Change its tag in the Dockerfile.':
    'C’est une image de base. Changez son tag dans le Dockerfile.',
  'Cannot check for newer tags: {}': 'Impossible de rechercher des tags plus récents : {}',
  'Rehearse {}': 'Répéter avec {}',
  Rehearse: 'Répéter',
  'Starts an isolated copy of the app on a copy of its data, waits until it responds, and removes it. The app is not affected.':
    'Démarre une copie isolée de l’application sur une copie de ses données, attend sa réponse, puis la supprime. L’application n’est pas affectée.',
  'Start the rehearsal': 'Lancer la répétition',
  'The copy runs the newest image of each current tag.':
    'La copie exécute l’image la plus récente de chaque tag actuel.',
  'Service {} runs {}.': 'Le service {} exécute {}.',
  'The rehearsal passed on {}.': 'La répétition a réussi sur {}.',
  'Deploy these images': 'Déployer ces images',
  'In a deploy, clients would wait about {}.': 'Lors d’un déploiement, les clients attendraient environ {}.',
  'In a deploy, clients would not wait.': 'Lors d’un déploiement, les clients n’attendraient pas.',
  'To deploy it, change the line of service {} in the compose file to {}.':
    'Pour déployer cette version, remplacez la ligne du service {} dans le fichier compose par {}.',
  'Deploys exactly the release that was rehearsed, and undoes it if the app fails to start.':
    'Déploie exactement la version de la répétition, et l’annule si l’application ne démarre pas.',
  'Pinned by digest': 'Figée par son empreinte',
  'Up to date': 'À jour',
  'Change the nodes': 'Changer les nœuds',
  'Configure failover': 'Configurer le basculement',
  'Test the failover': 'Tester le basculement',
  'Compares the newest replica with the master. Then starts an isolated copy of the app from that replica, waits until the copy responds, and removes it. The app is not affected.':
    'Compare la dernière réplique avec le maître. Démarre ensuite une copie isolée de l’application depuis cette réplique, attend sa réponse, puis la supprime. L’application n’est pas affectée.',
  'Failover test': 'Test de basculement',
  'Start the test': 'Lancer le test',
  'Schedule failover tests': 'Planifier les tests de basculement',
  'Time between two tests': 'Délai entre deux tests',
  'The schedule is saved.': 'La planification est enregistrée.',
  'Last failover test': 'Dernier test de basculement',
  'Failed {} on {}': 'Échec {} sur {}',
  'Passed {} on {}, up in {}': 'Réussi {} sur {}, démarrage en {}',
  'Found damage {} on {}': 'Données endommagées trouvées {} sur {}',
  'Comparison of the data': 'Comparaison des données',
  'The replica equals the master': 'La réplique est identique au maître',
  'Damage found': 'Données endommagées',
  'Damage found and repaired': 'Données endommagées, puis réparées',
  'Not compared': 'Non comparées',
  'Failover tested {}': 'Basculement testé {}',
  'The last failover test failed': 'Le dernier test de basculement a échoué',
  Master: 'Maître',
  Failover: 'Basculement',
  Manual: 'Manuel',
  'Not replicated': 'Non répliqué',
  'A failover is not possible now': 'Le basculement est impossible pour le moment',
  'Use a duration such as 30s, 15m or 2h.': 'Utilisez une durée comme 30s, 15m ou 2h.',
  'Unchanged: {}': 'Inchangé : {}',
  'No container is restarted.': 'Aucun conteneur n’est redémarré.',
  'Delay (at least 10s)': 'Délai (au moins 10s)',
  'Maximum age of the replica': 'Âge maximal de la réplique',
  'Replace a missing replica automatically': 'Remplacer automatiquement une réplique manquante',
  Previews: 'Prévisualisations',
  'Create a preview': 'Créer une prévisualisation',
  'A preview runs another branch as a temporary copy of the app, under its own domain.':
    'Une prévisualisation exécute une autre branche dans une copie temporaire de l’application, sous son propre domaine.',
  'Until the branch is deleted': 'Jusqu’à la suppression de la branche',
  'The preview runs on {}, and deploys each new commit of its branch.':
    'La prévisualisation s’exécute sur {} et déploie chaque nouveau commit de sa branche.',
  Branch: 'Branche',
  Lifetime: 'Durée de vie',
  'Copy the data of the app': 'Copier les données de l’application',
  'Require a covey sign-in': 'Exiger une connexion covey',
  'covey deploys the running commit with this change, and undoes it if the app fails to start.':
    'covey déploie le commit en service avec cette modification, et l’annule si l’application ne démarre pas.',
  'Change the source': 'Changer la source',
  'The files were uploaded. Automatic deploys and previews need a git repository.':
    'Les fichiers ont été envoyés directement. Les déploiements automatiques et les prévisualisations nécessitent un dépôt git.',
  Profiles: 'Profils',
  'covey deploys the app from the new source. The app keeps its name, data and history. An empty field stays unchanged.':
    'covey déploie l’application depuis la nouvelle source. Elle conserve son nom, ses données et son historique. Un champ vide reste inchangé.',
  'Start maintenance': 'Activer la maintenance',
  'The maintenance page is off.': 'La page de maintenance est désactivée.',
  'All settings': 'Tous les réglages',
  'Edit {}': 'Modifier {}',
  'YAML, as under x-covey. An empty value resets the setting. Example: {}':
    'En YAML, comme sous x-covey. Une valeur vide rétablit le réglage par défaut. Exemple : {}',
};
