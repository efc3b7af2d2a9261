namespace Coordination.Server.Configuration;

/// <summary>Collects the problems and warnings of a configuration, so that one start reports all of them.</summary>
/// <param name="prefix">Precedes each problem that has no location of its own, such as <c>zoo.cfg: </c>.</param>
internal sealed class ConfigurationReport(string prefix, List<string> warnings)
{
    private readonly List<string> _problems = [];

    /// <summary>Adds a warning, which the server logs when it starts. A repeated warning is dropped.</summary>
    public void Warn(string warning)
    {
        if (!warnings.Contains(warning))
            warnings.Add(warning);
    }

    /// <summary>Adds an error, which prevents startup. The text must include the location of the error.</summary>
    public void Add(string problem)
    {
        if (!_problems.Contains(problem))
            _problems.Add(problem);
    }

    /// <summary>Adds an error with the text <paramref name="rule"/>, which must have no final period. Does nothing if it is null.</summary>
    public void Refuse(string? rule)
    {
        if (rule is not null)
            Add($"{prefix}Invalid server configuration: {rule}.");
    }

    public void Require(bool holds, string rule) => Refuse(holds ? null : rule);

    /// <summary>Runs a step and records the <see cref="ServerConfigurationException"/> that it throws, if any, as a problem.</summary>
    public void Collect(Action step)
    {
        try
        {
            step();
        }
        catch (ServerConfigurationException e)
        {
            Add(e.Message);
        }
    }

    /// <exception cref="ServerConfigurationException">There are problems. The message has one line for each.</exception>
    public void ThrowIfRefused()
    {
        if (_problems.Count > 0)
            throw new ServerConfigurationException(string.Join('\n', _problems));
    }
}
