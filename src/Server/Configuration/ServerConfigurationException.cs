using Coordination.Protocol;

namespace Coordination.Server;

/// <summary>
/// The exception that is thrown when an invalid setting prevents the server from starting. The message names the setting, its source and
/// the allowed values.
/// </summary>
/// <param name="message">The error message.</param>
public sealed class ServerConfigurationException(string message) : Exception(PastedContent.Redact(message ?? ""));
