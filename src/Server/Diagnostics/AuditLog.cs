using Coordination.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Diagnostics;

/// <summary>Writes audit records to their own logger category, without any rate limit: events 810 to 812.</summary>
internal sealed partial class AuditLog
{
    public const string Category = "Coordination.Server.Audit";

    private readonly ILogger _logger;
    private readonly string _serverUser = Environment.UserName;

    private AuditLog(ILogger logger) => _logger = logger;

    public static AuditLog? Open(CoordinationServerOptions options, ILoggerFactory loggers)
    {
        if (!options.AuditEnabled)
            return null;

        ILogger logger = loggers.CreateLogger(Category);
        if (!logger.IsEnabled(LogLevel.Information))
            LogAuditFiltered(loggers.CreateLogger("Coordination.Server"), Category);
        return new AuditLog(logger);
    }

    public void Write(List<AuditRecord> records)
    {
        foreach (AuditRecord record in records)
            Write(record);
    }

    public void ServerStarted(bool succeeded) =>
        Write(new AuditRecord(AuditOperation.ServerStart, succeeded ? AuditResult.Success : AuditResult.Failure));

    public void ServerStopped() => Write(new AuditRecord(AuditOperation.ServerStop, AuditResult.Invoked));

    [LoggerMessage(810, LogLevel.Information, "{Entry}")]
    private static partial void LogAudit(ILogger logger, string entry);

    [LoggerMessage(811, LogLevel.Error, "{Entry}")]
    private static partial void LogAuditFailure(ILogger logger, string entry);

    [LoggerMessage(812, LogLevel.Warning,
        "The audit log is enabled, but the logging configuration discards its entries. Enable the level Information for the category "
        + "{Category}")]
    private static partial void LogAuditFiltered(ILogger logger, string category);

    private void Write(AuditRecord record)
    {
        string entry = AuditFormat.Format(record, _serverUser);
        if (record.Result == AuditResult.Failure)
            LogAuditFailure(_logger, entry);
        else
            LogAudit(_logger, entry);
    }
}
