using System.CommandLine;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Applications;

internal static class ApplicationCommands
{
    public static IEnumerable<Command> All() =>
    [
        new CommandGroup("app", "Keep the applications of an ensemble apart.", new AppAddCommand(), new AppListCommand(), new AppRemoveCommand()),
        new CommandGroup(
            "cert", "Issue, renew and revoke certificates.",
            new CertIssueCommand(), new CertRenewCommand(), new CertRevokeCommand(), new CertListCommand()),
    ];
}
