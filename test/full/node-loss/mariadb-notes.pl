# The routes POST /notes and GET /notes of test/e2e/app/server.pl, with the notes in MariaDB.
use strict;
use warnings;
use IO::Socket::INET;

$SIG{TERM} = $SIG{INT} = sub { exit 0 };
$SIG{PIPE} = 'IGNORE';

# Returns the output of a statement, or undef if it fails.
sub query {
    my ($sql) = @_;
    my @login = ('--host=db', '--user=notes', '--skip-ssl', '--connect-timeout=2');
    my $table = 'CREATE TABLE IF NOT EXISTS notes (text VARCHAR(64) NOT NULL)';
    open my $rows, '-|', 'mariadb', @login, '--skip-column-names', "--execute=$table; $sql", 'notes' or die "mariadb: $!";
    my $output = join '', <$rows>;
    return close($rows) ? $output : undef;
}

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die "listen: $!";
while (my $client = $server->accept) {
    my $request = <$client> // next;
    my $length = 0;
    while (defined(my $line = <$client>)) {
        last if $line =~ /^\r?\n/;
        $length = $1 if $line =~ /^content-length:\s*(\d+)/i;
    }
    read $client, my $form, $length;
    my ($status, $body) = ('404 Not Found', "not found\n");
    if ($request =~ m{^GET /notes }) {
        ($status, $body) = ('200 OK', query('SELECT text FROM notes'));
    }
    elsif ($request =~ m{^POST /notes } && $form =~ /^text=([\w-]+)\z/) {
        ($status, $body) = ('201 Created', query("INSERT INTO notes VALUES ('$1')"));
    }
    ($status, $body) = ('503 Service Unavailable', "The query failed.\n") unless defined $body;
    print {$client} "HTTP/1.1 $status\r\nContent-Length: " . length($body) . "\r\nConnection: close\r\n\r\n$body";
    close $client;
}
